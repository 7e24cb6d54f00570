/** The scripts of event streams. `layout.ts` has the stored format. */

import { readFileSync } from 'node:fs';
import { STREAM_PAGE_MAX, STREAM_READ_MAX_BYTES, STREAM_REMINDERS_MAX } from '../../../ports/stream-store.ts';
import { FORMAT_TAG, TAGGED_FORMAT } from '../../support/format-tag.ts';
import { type LuaPart, luaOf, type Script, scriptOf } from '../script.ts';
import { OUTDATED, SMALL_BODY_LENGTH } from './layout.ts';

const BASICS = luaOf(
  { FORMAT_TAG, OUTDATED, TAGGED_FORMAT },
  readFileSync(new URL('./lua/library/basics.lua', import.meta.url), 'utf8'),
);
const WRITER = readFileSync(new URL('./lua/library/writer.lua', import.meta.url), 'utf8');
const READER = readFileSync(new URL('./lua/library/reader.lua', import.meta.url), 'utf8');
const LOADER = readFileSync(new URL('./lua/library/loader.lua', import.meta.url), 'utf8');

const streamScript = (...parts: readonly LuaPart[]): Script => scriptOf(BASICS, ...parts);

export const CREATE: Script = streamScript(readFileSync(new URL('./lua/create.lua', import.meta.url), 'utf8'));

export const APPEND: Script = streamScript(WRITER, readFileSync(new URL('./lua/append.lua', import.meta.url), 'utf8'));

export const UPGRADE: Script = streamScript(
  WRITER,
  { SMALL_BODY_LENGTH, STREAM_PAGE_MAX, STREAM_READ_MAX_BYTES },
  readFileSync(new URL('./lua/upgrade.lua', import.meta.url), 'utf8'),
);

export const LOAD: Script = streamScript(LOADER, readFileSync(new URL('./lua/load.lua', import.meta.url), 'utf8'));

export const READ: Script = streamScript(READER, readFileSync(new URL('./lua/read.lua', import.meta.url), 'utf8'));

export const FIND: Script = streamScript(readFileSync(new URL('./lua/find.lua', import.meta.url), 'utf8'));

export const EXCHANGE: Script = streamScript(
  READER,
  LOADER,
  { STREAM_READ_MAX_BYTES },
  readFileSync(new URL('./lua/exchange.lua', import.meta.url), 'utf8'),
);

export const TRIM: Script = streamScript(
  READER,
  { STREAM_PAGE_MAX },
  readFileSync(new URL('./lua/trim.lua', import.meta.url), 'utf8'),
);

export const REMOVE: Script = streamScript(readFileSync(new URL('./lua/remove.lua', import.meta.url), 'utf8'));

/** KEYS: the list of streams. ARGV: the stream. */
export const UNLIST: Script = scriptOf(`return redis.call('hdel', KEYS[1], ARGV[1])`);

export const REMIND: Script = scriptOf(readFileSync(new URL('./lua/remind.lua', import.meta.url), 'utf8'));

export const REMINDERS: Script = scriptOf(
  { STREAM_REMINDERS_MAX },
  readFileSync(new URL('./lua/reminders.lua', import.meta.url), 'utf8'),
);
