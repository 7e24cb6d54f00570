/** Escapes JSON text to ASCII. A character that a database's encoding lacks would fail a whole batch, forever. */
export const ascii = (json: string | undefined): string | undefined =>
  json?.replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
