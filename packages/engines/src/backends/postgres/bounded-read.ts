/**
 * A query for the number of rows of `found` whose bodies fit into `sizeMax` bytes, in the order of `pos`. The first row
 * always fits. It returns no row if all fit. Bodies are decompressed only up to the first that does not.
 */
export const countFitting = (sizeMax: string): string => `select n - 1 as count from (
    select row_number() over w as n, sum(octet_length(body::text)) over w as size from found window w as (order by pos rows unbounded preceding)
  ) s where size > ${sizeMax} and n > 1 limit 1`;
