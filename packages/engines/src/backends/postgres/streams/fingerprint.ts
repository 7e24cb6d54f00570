/** The `contentFingerprint` of `runtime/identity.ts` in SQL, so that events from SQL and from Node.js can be compared. */
import { FINGERPRINT_LENGTH } from '../../../runtime/identity.ts';
import type { MigrationStep } from '../../sql/migrations.ts';
import { internalFunction } from '../migrations/functions.ts';
import { utf8 } from '../migrations/routines.ts';
import type { Tables } from '../schema.ts';

/**
 * JavaScript sorts by UTF-16 code units, in which U+E000 to U+FFFF follow the surrogates. So the leading bytes of those
 * characters are moved behind all others.
 */
const SORT_KEY = `replace(replace(regexp_replace(encode(${utf8('to_json(name)::text')}, 'hex'), '(..)', E'\\\\1 ', 'g'),
        'ee ', 'f5 '), 'ef ', 'f6 ') collate "C"`;

/** Returns the text of `runtime/values/compare.ts` for a JSON value whose numbers are below 10^21. */
export const canonicalFunction = (tables: Tables): MigrationStep =>
  internalFunction({
    name: tables.canonical,
    header: '(given jsonb) returns text stable set extra_float_digits = 1',
    hasSearchPath: true,
    body: `  begin
    case jsonb_typeof(given)
    when 'array' then
      return (select '[' || coalesce(string_agg(quorate_canonical(item), ',' order by n), '') || ']'
        from jsonb_array_elements(given) with ordinality as items (item, n));
    when 'object' then
      return (select '{' || coalesce(string_agg(to_json(name)::text || ':' || quorate_canonical(item), ',' order by ${SORT_KEY}), '') || '}'
        from jsonb_each(given) as fields (name, item));
    when 'number' then
      if abs(given::numeric) < 2.5e-324 then return '0'; end if;
      if abs(given::float8) < 1e-6::float8 then return replace(given::float8::text, 'e-0', 'e-'); end if;
      return given::float8::text::numeric::text;
    else
      return given::text;
    end case;
  end`,
  });

/** An expression for the fingerprint of an event. `key` is a text, and `body` is `jsonb`. */
export const fingerprintSql = ({ canonical }: Tables, key: string, body: string): string =>
  `left(encode(sha256(${utf8(`${canonical}(jsonb_build_array(${key}, ${body}))`)}), 'hex'), ${FINGERPRINT_LENGTH})`;
