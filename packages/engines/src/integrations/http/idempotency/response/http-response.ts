/** A complete response, independent of any framework. */
export interface HttpResponse {
  readonly status: number;
  readonly headers: HeaderList;
  readonly body: Uint8Array;
}

export type HeaderList = readonly (readonly [name: string, value: string])[];

export const BODYLESS_STATUSES: readonly number[] = [204, 205, 304];

/** Request Timeout, Too Early, Too Many Requests and Service Unavailable. */
const RETRY_STATUSES = [408, 425, 429, 503];

/** Node.js accepts only one line of these list-valued headers over HTTP/2. */
const SINGLE_LINE_HEADERS = /^content-(?:language|encoding)$/i;

const valuesOf = (headers: HeaderList, name: string): string[] =>
  headers.filter(([each]) => each.toLowerCase() === name).map(([, value]) => value);

/**
 * Whether the response tells the client to retry. Storing it would give every retry the same response. Other errors are
 * stored, as the draft specifies, because some of the work may have been done.
 */
export const invitesRetry = ({ status, headers }: HttpResponse): boolean =>
  RETRY_STATUSES.includes(status) || (status >= 400 && valuesOf(headers, 'retry-after').length > 0);

/** Removes the headers that earlier middleware had set, except those that describe the body. */
export function withoutPreset(preset: HeaderList, response: HttpResponse): HttpResponse {
  if (preset.length === 0) return response;
  const headers = response.headers.filter(([anyCase, value]) => {
    const name = anyCase.toLowerCase();
    const before = valuesOf(preset, name);
    if (name === 'set-cookie') return !before.includes(value);
    return (
      name.startsWith('content-') || before.length === 0 || before.join() !== valuesOf(response.headers, name).join()
    );
  });
  return { ...response, headers };
}

/** Adds the headers that earlier middleware has set, as if the handler had just responded. */
export function withPreset(preset: HeaderList, response: HttpResponse): HttpResponse {
  const own = new Set(response.headers.map(([name]) => name.toLowerCase()));
  const added = preset.filter(([name]) => name.toLowerCase() === 'set-cookie' || !own.has(name.toLowerCase()));
  return { ...response, headers: [...added, ...response.headers] };
}

export const contentLength = ({ headers }: Pick<HttpResponse, 'headers'>): string | undefined =>
  headers.find(([name]) => name.toLowerCase() === 'content-length')?.[1];

/** Whether the body is shorter than declared. A replay would declare the actual length, and so hide the truncation. */
export const isTruncated = (response: HttpResponse): boolean =>
  response.body.length < Number(contentLength(response) ?? 0);

/** Converts the header object of Node.js to a list. */
export const headerListOf = (headers: Readonly<Record<string, unknown>>): [string, string][] =>
  Object.entries(headers).flatMap(([name, value]) =>
    value === undefined ? [] : [value].flat().map((each): [string, string] => [name, String(each)]),
  );

/** Groups the values of each header, as `setHeader()` takes them. */
export function groupHeaders({ headers }: HttpResponse): Map<string, string | string[]> {
  const groups = new Map<string, string[]>();
  for (const [anyCase, value] of headers) {
    const name = [...groups.keys()].find((each) => each.toLowerCase() === anyCase.toLowerCase()) ?? anyCase;
    groups.set(name, [...(groups.get(name) ?? []), value]);
  }
  return new Map(
    [...groups].map(([name, values]) => [
      name,
      values.length === 1 || SINGLE_LINE_HEADERS.test(name) ? values.join(', ') : values,
    ]),
  );
}
