/**
 * The SQL function `quorate_append()`. Unlike those for queues it has no intake: a committed event must be visible at
 * once, and must not be overtaken. So it applies no codec, and refuses a stream that has one.
 */
import { NAME_MAX_BYTES } from '../../../runtime/validation/arguments.ts';
import type { MigrationStep } from '../../sql/migrations.ts';
import {
  check,
  checkJson,
  checkNotReserved,
  checkText,
  checkWhenUsed,
  notify,
  RANDOM_ID,
  ROUTINE_TABLES,
  routine,
  utf8,
  WHEN_USED,
} from '../migrations/routines.ts';
import type { Tables } from '../schema.ts';
import { fingerprintSql } from './fingerprint.ts';

const STREAM_NAME_MAX_BYTES = 240;
const BODY_MAX_BYTES = 2 ** 20;

const mixed = (value: string): string => `((${value}) * ${0x5bd1e995} & ${0xffffffff})`;
const byteAt = (index: string): string => `get_byte(bytes, ${index})::bigint`;

/** Sets `hash` to the `kafkaHash` of `bytes`, which is MurmurHash2. */
const HASH = `hash := ${0x9747b28c} # length(bytes);
for at in 0 .. whole - 4 by 4 loop
  word := ${mixed([0, 1, 2, 3].map((n) => `(${byteAt(`at + ${n}`)} << ${8 * n})`).join(' | '))};
  hash := ${mixed('hash')} # ${mixed('word # (word >> 24)')};
end loop;
for at in whole .. length(bytes) - 1 loop hash := hash # (${byteAt('at')} << (8 * (at - whole))); end loop;
if whole < length(bytes) then hash := ${mixed('hash')}; end if;
hash := ${mixed('hash # (hash >> 13)')};
hash := (hash # (hash >> 15)) & ${0x7fffffff};`;

const { streamAppend, streamEvent, streamPending, streamPlace } = ROUTINE_TABLES;

/** The body of the stream's latest event, or null. */
const LATEST_BODY = `(select left(e.body, 40) from ${streamEvent} e where e.seq = coalesce(
  (select p.seq from ${streamPending} p where p.stream = stream order by p.seq desc limit 1),
  (select p.seqs[cardinality(p.seqs)] from ${streamPlace} p where p.stream = stream and p.lane = -1 order by p.last desc limit 1)))`;

const BODY = `${checkText('stream', STREAM_NAME_MAX_BYTES)}
${checkNotReserved('stream', 'choose a name without /dead/')}
${check(`length(bytes) <= ${NAME_MAX_BYTES}`, `key must be a text of at most ${NAME_MAX_BYTES} bytes`)}
${checkJson('body', BODY_MAX_BYTES)}
${check(`body -> '$quorate' is null`, 'body must not have the field $quorate')}
${check(`id is null or id collate "C" ~ '^[!-~]{1,128}$'`, 'id must have 1 to 128 printable ASCII characters and no space')}
${check('expected_version is null or expected_version >= 0', 'expected_version must not be negative')}
${checkWhenUsed}
if starts_with(${LATEST_BODY}, '{"$quorate":1.0,"encodedValue"') then
  raise exception using errcode = '0A000', message = 'the stream is stored with a codec, which SQL cannot apply: call quorate_add_job(), and append in its handler';
end if;
${HASH}
if id is not null then
  fingerprint := ${fingerprintSql(ROUTINE_TABLES, 'key', 'body')};
  headers := format('{"uniqueId":"%s"}', ${RANDOM_ID});
end if;
refusal := ${streamAppend}(stream, event_id, case when id is not null then '{true}' end, array[key]::text, array[hash]::text, headers,
  body::text, is_versioned => nullif(expected_version is not null, false), expected_version => expected_version, fingerprint_list => fingerprint);
if starts_with(refusal, '[') then
  if when_used = 'ignore' then return id; end if;
  raise exception using errcode = '23505', message = format('mismatch: event %s was appended with other content: use a new id for new work', id);
end if;
${check(`refusal is distinct from '-1'`, 'expected_version needs a versioned stream')}
if refusal is not null then
  raise exception using errcode = '23505', message = format('version-conflict: key %s is at version %s, not %s', key, refusal, expected_version);
end if;
${notify(`('stream/' || stream)`)}
return event_id;`;

export const sqlAppendFunction = (tables: Tables): MigrationStep =>
  routine(tables, {
    name: 'quorate_append',
    parameters: [
      'stream text',
      'key text',
      'body jsonb',
      'id text default null',
      'expected_version bigint default null',
      WHEN_USED,
    ],
    returns: 'text',
    variables: `event_id text := coalesce(id, ${RANDOM_ID}); bytes bytea := ${utf8('key')};
  whole int := length(bytes) / 4 * 4; hash bigint; word bigint; refusal text; fingerprint text; headers text := '';`,
    body: BODY,
  });
