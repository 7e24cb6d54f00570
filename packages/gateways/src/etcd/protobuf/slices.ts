/** Encodes large messages in slices, so that the event loop can run in between. */
import type { Field, MessageType } from './message.ts';
import { writeNumber, written } from './writer.ts';

/** The weight of one slice, which takes a few milliseconds to encode. See {@link weigh}. */
export const SLICE_WEIGHT = 4096;
/** Bytes fields weigh 1 for this many bytes. */
const BYTES_PER_WEIGHT = 256;

type Properties = Readonly<Record<string, unknown>>;

/** Whether a message is too large to encode in one piece. */
export function isLarge<T>(type: MessageType<T>, message: T): boolean {
  return weigh(type as MessageType<unknown>, message, SLICE_WEIGHT) > SLICE_WEIGHT;
}

/** Estimates the work of encoding a message: 1 per embedded message or list element, plus its bytes. Stops at `max`. */
function weigh(type: MessageType<unknown>, message: unknown, max: number): number {
  let weight = 1;
  for (const field of type.fields) {
    const { kind, repeated } = field.type;
    if (repeated !== true && kind !== 'bytes' && kind !== 'message') continue;
    const value = (message as Properties)[field.name];
    if (value === undefined) continue;
    if (repeated !== true) weight += weighElement(field, value, max - weight);
    else {
      const list = value as readonly unknown[];
      for (let i = 0; i < list.length && weight <= max; i++) weight += 1 + weighElement(field, list[i], max - weight);
    }
  }
  return weight;
}

function weighElement({ type }: Field, value: unknown, max: number): number {
  if (type.kind === 'message') return weigh(type.message!() as MessageType<unknown>, value, max);
  return type.kind === 'bytes' ? (value as Uint8Array).length / BYTES_PER_WEIGHT : 0;
}

/** Some consecutive elements of a field that can be encoded in one piece, or one embedded message that cannot. */
type Run = { readonly elements: readonly unknown[] } | { readonly large: object };

/** Splits a field's value into runs. A field that is not repeated has one element. */
export function* runsOf(field: Field, value: unknown): Generator<Run, void> {
  let elements: unknown[] = [];
  let weight = 0;
  for (const element of field.type.repeated === true ? (value as readonly unknown[]) : [value]) {
    const own = weighElement(field, element, SLICE_WEIGHT);
    if (elements.length > 0 && weight + own > SLICE_WEIGHT) {
      yield { elements };
      [elements, weight] = [[], 0];
    }
    if (own > SLICE_WEIGHT && field.type.kind === 'message') yield { large: element as object };
    else {
      elements.push(element);
      weight += 1 + own;
    }
  }
  if (elements.length > 0) yield { elements };
}

/** Appends a message's encoding to `parts`, and returns its size. Yields between slices. */
export function* encodeInSlices<T>(type: MessageType<T>, message: T, parts: Buffer[]): Generator<undefined, number> {
  let size = 0;
  for (const field of type.fields) {
    const value = (message as Properties)[field.name];
    if (value === undefined) continue;
    for (const run of runsOf(field, value)) {
      const at = parts.push(Buffer.alloc(0)) - 1;
      if ('large' in run) {
        const length = yield* encodeInSlices(field.type.message!(), run.large, parts);
        size += length;
        parts[at] = written((writer) => writeNumber(writer.uint32(field.tag), length));
      } else {
        const slice = field.type.repeated === true ? run.elements : value;
        parts[at] = written((writer) => field.type.write(writer, field.tag, slice));
      }
      size += parts[at].length;
      if (field.type.repeated === true) yield undefined;
    }
  }
  return size;
}
