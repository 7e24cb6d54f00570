/** Some releases of Node.js 22 and 24 cancel the body of a response when its last clone is collected (undici 4414). */
const lastClones = new WeakMap<object, unknown>();

/** The body of a response can be read once: where several get the same one, each gets a copy. */
export function ownCopy<T>(answer: T): T {
  if (!isResponse(answer)) return answer;
  const clone = answer.clone();
  lastClones.set(answer, clone);
  return clone as T;
}

export function isResponse(answer: unknown): answer is { readonly ok?: boolean; clone(): unknown } {
  return (
    typeof answer === 'object' &&
    answer !== null &&
    'bodyUsed' in answer &&
    typeof (answer as { readonly clone?: unknown }).clone === 'function'
  );
}
