/**
 * The stored text of a message. The table has no column for the context, so a message with one is stored as
 * `{"$quorate":1.0,"contextAndBody":["<context>",<body>]}`. Any other is only its body.
 */

/** As in `runtime/values/format.ts`, no plain value starts like this, and a `jsonb` column only adds spaces. */
const START = /^\{"\$quorate": ?1\.0, ?"contextAndBody": ?\[(null|"(?:[^"\\]|\\.)*"), ?/;

export interface StoredBody {
  /** From `WorkHooks.capture`. */
  readonly context: string | undefined;
  /** From `Values.encode`. */
  readonly body: string;
}

export function joinBody({ context, body }: StoredBody): string {
  // `JSON.rawJSON()` can imitate the mark.
  if (context === undefined && !START.test(body)) return body;
  return `{"$quorate":1.0,"contextAndBody":[${JSON.stringify(context ?? null)},${body}]}`;
}

/** Never throws. After a manual edit, the body may not be valid JSON. */
export function splitBody(text: string): StoredBody {
  const start = START.exec(text);
  if (start === null) return { context: undefined, body: text };
  try {
    return { context: JSON.parse(start[1]!) ?? undefined, body: text.slice(start[0].length, text.lastIndexOf(']')) };
  } catch {
    return { context: undefined, body: text };
  }
}
