import { ByteReader, BytesError } from '@quorate/patterns/base';
import { hasOneCell, isOnlyCell, type Packed, STATE_AT } from './entry.ts';

/** The format version and the type code. */
const HEADER_BYTES = 2;
/** A lower first number of a register means that it has no value or several. */
const FIRST_ACTOR = 2;

/**
 * Returns the value of a packed key that consists of the cell `name` with a single write, or undefined for any other
 * key. It skips over the causal metadata, which is several times faster than decoding the state. The result is a view
 * into `packed`.
 */
export function onlyCellIn(packed: Packed, name: string): Uint8Array | undefined {
  const reader = isOnlyCell(packed[0]!, name) ? readerAtTime(packed) : undefined;
  reader?.uint();
  return reader?.bytes();
}

/** Returns the timestamp of a packed key that consists of one cell with a single write, or undefined for any other. */
export function onlyCellTimeIn(packed: Packed): number | undefined {
  try {
    // The first time of a state is stored doubled, with its sign in the lowest bit.
    const stored = hasOneCell(packed[0]!) ? readerAtTime(packed)?.uint() : undefined;
    return stored === undefined || stored % 2 === 1 ? undefined : stored / 2;
  } catch (error) {
    // Decoding the state will report it as invalid.
    if (error instanceof BytesError) return undefined;
    throw error;
  }
}

/** Returns a reader at the timestamp of the only cell's write, which its value follows. Undefined if it has several. */
function readerAtTime(packed: Packed): ByteReader | undefined {
  const reader = new ByteReader(packed, STATE_AT + HEADER_BYTES);
  // The context: for each actor its number, its name, and two numbers per run of counters.
  for (let actors = reader.uint(); actors > 0; actors--) {
    reader.uint();
    reader.skip(reader.uint());
    for (let numbers = 2 * reader.uint(); numbers > 0; numbers--) reader.uint();
  }
  // The size of the map, and the name of the cell.
  reader.uint();
  reader.skip(reader.uint());
  if (reader.uint() < FIRST_ACTOR) return undefined;
  // The counter of the write.
  reader.uint();
  return reader;
}
