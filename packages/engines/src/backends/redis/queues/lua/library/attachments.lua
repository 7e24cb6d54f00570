-- Long texts travel beside the JSON: see `attachments.ts`. A script that calls `attach` must return `reply(value)`.
--
-- Needs these from TypeScript: ATTACHED_MIN_LENGTH.

local function textOf(value) return ARGV[value] or value end

local attachments = {false}

local function attach(text)
  if not text or #text < ATTACHED_MIN_LENGTH then return text end
  attachments[#attachments + 1] = text
  return {attachment = #attachments - 1}
end

local function reply(value)
  attachments[1] = cjson.encode(value)
  return attachments[2] and attachments or attachments[1]
end
