-- Counts the entries in a range of the search index. Input: a `KeyRange`.
--
-- Needs the library.

return redis.call('zlexcount', TERMS, '[' .. input.from, '(' .. input.to)
