-- Defines `jobs`, which has the job for each element of the input, or false if that job does not exist.
--
-- Needs the library.

local jobs = load(map(input, function(each) return each.id end))
