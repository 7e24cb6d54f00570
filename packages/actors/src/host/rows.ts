/** Converts the rows of an actor to the text that is stored, and back. This is where the codec is applied. */
import { EngineError } from '@quorate/engines';
import { envelopeIn, envelopeText, isEnvelope, type Reading, type Values } from '@quorate/engines/internal';
import { toAscii } from '../runtime/values.ts';
import { type ActorRecord, type Alarm, NONE, type OutboxMessage, type SideRow } from './record.ts';
import type { CallerReceipts } from './turns/receipts.ts';

const FORMAT = 1;
/** The fields of alarms, messages, receipts and side rows that contain data of the application. */
const FIELDS = ['args', 'context', 'outcomes', 'error', 'errorDetails'];
const WITH_OUTCOME = [...FIELDS, 'value'];

/** Returns undefined if there is nothing to store. */
export function encodeRecord(values: Values, { state, alarms, outbox, receipts }: ActorRecord): string | undefined {
  const listOf = (items: readonly object[]): string =>
    JSON.stringify(values.hasCodec ? items.map((item) => values.pack(item, FIELDS)) : items);
  if (!values.hasCodec && alarms.length + outbox.length + receipts.length > 0) values.observer?.onPlainText();
  let fields = state === undefined ? '' : `,"version":${state.version},${stateField(values.seal(state.json))}`;
  if (alarms.length > 0) fields += `,"alarms":${toAscii(listOf(alarms))}`;
  if (outbox.length > 0)
    fields += `,"outbox":${toAscii(listOf(outbox.map((each) => ({ ...each, isReady: undefined }))))}`;
  if (receipts.length > 0) fields += `,"receipts":${values.hasCodec ? toAscii(listOf(receipts)) : listOf(receipts)}`;
  return fields === '' ? undefined : `{"format":${FORMAT}${fields}}`;
}

/** As in `Values.pack`, the name of the field marks an envelope. */
const stateField = (text: string): string =>
  isEnvelope(text) ? `"$state":${toAscii(JSON.stringify(envelopeIn(text)))}` : `"state":${text}`;

/** With `inspect`, the state stays encoded, and another field that cannot be decoded is an `EncodedValue`. */
export function decodeRecord(values: Values, reading: Reading, actor: string, row: string | undefined): ActorRecord {
  if (row === undefined) return { state: undefined, alarms: NONE, outbox: NONE, receipts: NONE };
  const { format, version, state, $state, alarms, outbox, receipts } = JSON.parse(row);
  if (format !== FORMAT)
    throw new EngineError('unsupported', `${actor} is stored in format ${format}: upgrade Quorate`);
  const listIn = <T extends object>(items: readonly T[] | undefined): readonly T[] =>
    items?.map((item) => values.unpack(item, FIELDS, reading)) ?? NONE;
  const text = $state === undefined ? JSON.stringify(state) : envelopeText($state);
  return {
    state: version && { version, json: toAscii(reading === 'decode' ? values.unseal(text) : text) },
    alarms: listIn<Alarm>(alarms),
    outbox: listIn<OutboxMessage>(outbox),
    receipts: listIn<CallerReceipts>(receipts),
  };
}

export function encodeSideRow(values: Values, row: SideRow): string {
  if (!values.hasCodec) {
    values.observer?.onPlainText();
    return toAscii(JSON.stringify(row));
  }
  // Any other value is a position, which tools need.
  const isOutcome = /^[=!]/.test(row.value);
  const deferred = row.deferred && values.pack(row.deferred, FIELDS);
  return toAscii(JSON.stringify({ ...values.pack(row, isOutcome ? WITH_OUTCOME : FIELDS), deferred }));
}

export function decodeSideRow(values: Values, reading: Reading, text: string): SideRow {
  const row = values.unpack<SideRow>(JSON.parse(text), WITH_OUTCOME, reading);
  return row.deferred === undefined ? row : { ...row, deferred: values.unpack(row.deferred, FIELDS, reading) };
}
