const warnedOf = new WeakSet<object>();

export function warnOnce(about: object, warning: string): void {
  if (!warnedOf.has(about)) globalThis.process?.emitWarning?.(warning, { code: 'QUORATE_IDEMPOTENCY' });
  warnedOf.add(about);
}
