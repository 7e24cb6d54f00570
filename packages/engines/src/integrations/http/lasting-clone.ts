const clones = new WeakMap<object, object>();

/** Some releases of Node.js 22 and 24 cancel the body of the original when its clone is collected (undici 4414). That body may be handed on alone. */
export function lastingClone<T extends Request | Response>(original: T): T {
  const clone = original.clone() as T;
  clones.set(original, clone);
  if (original.body) clones.set(original.body, clone);
  return clone;
}
