-- The job of each element of the input, or false.
--
-- Needs the library.

local jobs = load(map(input, function(each) return each.id end))
