-- Returns the entries in a range of the search index. Input: a `KeyRange` and a `limit`.
--
-- Needs the library.

local from, to = '[' .. input.from, '(' .. input.to
local keys = input.isReversed and redis.call('zrevrangebylex', TERMS, to, from, 'limit', 0, input.limit)
  or redis.call('zrangebylex', TERMS, from, to, 'limit', 0, input.limit)
return keys[1] and cjson.encode(keys) or '[]'
