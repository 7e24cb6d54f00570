export { type AbortListener, offAbort, onAbort } from './abort-listeners.ts';
export { assert, InvariantError, unreachable } from './assert.ts';
export { binaryFromBytes, bytesFromBinary } from './binary.ts';
export { type Brand, Instant, WallTime } from './brand.ts';
export { BrandedError } from './branded-error.ts';
export { ByteReader, BytesError, ByteWriter, uintSize } from './bytes.ts';
export { callListener } from './call-listener.ts';
export { clear } from './clear.ts';
export { definedOnly } from './defined-only.ts';
export { fieldOf } from './field-of.ts';
export { isBytes } from './is-bytes.ts';
export { isPlain } from './is-plain.ts';
export { ANSWER_MS, type Kernel, type KernelRun, type KernelSubject, tryKernel } from './kernel-trial.ts';
export type {} from './language-types.ts';
export { OwnContext } from './own-context.ts';
export { type RandomNumber, randomBelow, randomBits, randomSample } from './random-choice.ts';
export { reasonOf } from './reason-of.ts';
export { shownValue } from './shown-value.ts';
export {
  ANY,
  Defined,
  FILTER,
  guardClass,
  guardMethods,
  INTERNAL,
  type KnownNames,
  type Names,
  objectionToOptions,
  REST,
  type Refuse,
  refusingWith,
  rejects,
  type Signature,
  type Signatures,
  type SignatureTable,
  throws,
} from './signatures.ts';
export { textKey } from './text-key.ts';
export { editDistance, hintFor, objectionToNames } from './unknown-names.ts';
export { expectWellFormed, wellFormedKey } from './well-formed.ts';
export { withoutControls } from './without-controls.ts';
export { withoutPasswords } from './without-passwords.ts';
export { withoutStack } from './without-stack.ts';
