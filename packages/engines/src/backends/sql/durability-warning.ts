const warned = new Set<string>();

/** For a server that is told to confirm what it has not written yet; once for each setting. No refusal: tests run so, and some applications can bear it. */
export function warnOfForgetting(server: string, setting: string): void {
  if (warned.has(setting)) return;
  warned.add(setting);
  const message = `${server}: with ${setting}, a crash can lose acknowledged writes, so two processes may hold one lock and work may run twice`;
  process.emitWarning(message, { code: 'QUORATE_DURABILITY' });
}
