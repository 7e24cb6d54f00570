/** Generates what a client and an instance do in one HTTP exchange. Strings hold bytes, as Latin-1. */
import { World } from '@quorate/sim/world';

export type Header = readonly [name: string, value: string];

export interface Message {
  readonly startLine: string;
  readonly headers: readonly Header[];
  readonly framing: 'none' | 'length' | 'chunked' | 'close';
  readonly parts: readonly string[];
  readonly trailers: readonly Header[];
  /** The sender closes the connection after this fraction of the framed body. */
  readonly breaksAt: number | undefined;
  /** The fractions of the message after which the sender pauses, in ascending order. */
  readonly pausesAt: readonly number[];
  readonly pausesAfterHead: boolean;
}

export interface Script {
  readonly request: Message;
  readonly awaitsContinue: boolean;
  readonly informational: readonly Message[];
  readonly response: Message;
  /** `early`: the instance responds before it reads the body. `refuses`: it responds, and closes without reading. */
  readonly timing: 'after-body' | 'early' | 'refuses';
}

const utf8 = (text: string): string => Buffer.from(text).toString('latin1');
const NAMES = ['X-One', 'x-one', "X-!#$%&'*+.^_`|~", 'Cookie', 'Set-Cookie', 'Content-Disposition', 'Location', 'Date'];
const VALUES = ['', 'a', 'a,  b\t; c', '"\\"', '\xa0x\x85', utf8('attachment; filename="отчёт.pdf"'), utf8('/café 🙂')];
const TARGETS = ['/', '//a/../b/./%2e%2F', '/a?b=%zz&c=[1]|{}', '/;p?', `/${'long'.repeat(2000)}`];
const STATUSES = [200, 200, 200, 201, 204, 206, 301, 304, 404, 418, 500, 503, 799];
const BARE: Omit<Message, 'startLine' | 'headers'> = {
  ...{ framing: 'none', parts: [], trailers: [] },
  ...{ breaksAt: undefined, pausesAt: [], pausesAfterHead: false },
};

export function scriptOf(seed: number): Script {
  const random = new World({ seed: BigInt(seed) }).stream('exchange');
  const some = <T>(max: number, make: () => T): T[] => Array.from({ length: random.below(max + 1) }, make);
  const bytes = (length: number, from: number): string => {
    const pattern = some(40, () => from + random.below(256 - from));
    return Buffer.alloc(length, Buffer.from([0xe9, ...pattern])).toString('latin1');
  };
  const value = (): string => (random.chance(0.7) ? random.pick(VALUES) : bytes(1 + random.below(60), 0x80));
  const headers = (): Header[] => [
    ...some(5, (): Header => [random.pick(NAMES), value()]),
    // Both exceed a default of Node.js.
    ...(random.chance(0.05) ? [['X-Large', bytes(random.pick([17_000, 40_000]), 0x80)] as const] : []),
    ...(random.chance(0.02) ? Array.from({ length: 2100 }, (): Header => ['n', '1']) : []),
  ];
  const message = (
    startLine: string,
    framing: Message['framing'],
    own: readonly Header[],
    isSmall = false,
  ): Message => {
    const sizes = isSmall ? [1, 100] : [1, 2, 100, 100, 5000, 70_000, 400_000];
    const parts = framing === 'none' ? [] : some(3, () => bytes(random.pick(sizes), 0));
    const trailers = framing === 'chunked' ? some(2, (): Header => ['X-Sum', value()]) : [];
    const all = [...own, ...(isSmall ? [] : headers())];
    const insert = (header: Header): void => void all.splice(random.below(all.length + 1), 0, header);
    if (framing === 'length') insert([random.pick(['Content-Length', 'content-length']), `${parts.join('').length}`]);
    if (framing === 'chunked') insert(['Transfer-Encoding', random.pick(['chunked', 'Chunked'])]);
    if (trailers.length > 0 && random.chance(0.5)) insert(['Trailer', 'X-Sum']);
    const pausesAt = some(2, () => random.float()).sort((a, b) => a - b);
    return {
      ...BARE,
      startLine,
      headers: all,
      framing,
      parts,
      trailers,
      pausesAt,
      pausesAfterHead: random.chance(0.3),
    };
  };
  const mayBreak = (whole: Message): Message =>
    whole.parts.length > 0 && whole.framing !== 'close' && random.chance(0.12)
      ? { ...whole, breaksAt: random.float() * 0.9 }
      : whole;

  const isOld = random.chance(0.08);
  const method = random.pick(['GET', 'GET', 'HEAD', 'POST', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'PROPFIND']);
  const target = method === 'OPTIONS' && random.chance(0.3) ? '*' : random.pick(TARGETS);
  const framing = method === 'HEAD' ? 'none' : random.pick(['none', 'length', isOld ? 'length' : 'chunked'] as const);
  const awaitsContinue = !isOld && framing !== 'none' && random.chance(0.25);
  const timing = framing === 'none' || random.chance(0.7) ? 'after-body' : random.pick(['early', 'refuses'] as const);
  const own: Header[] = [['Host', random.pick(['orders', 'Shop.example:8080'])]];
  if (awaitsContinue) own.push(['Expect', '100-continue']);
  else if (random.chance(0.03)) own.push(['Expect', 'something-else']);
  if (random.chance(0.2)) own.push(['Connection', 'close']);
  const request = message(`${method} ${target} HTTP/1.${isOld ? 0 : 1}`, framing, own);

  const hints = (): Message => {
    const startLine = `HTTP/1.1 ${random.pick(['102 Processing', '103 Early Hints', '199 '])}`;
    return { ...BARE, startLine, headers: some(2, (): Header => ['Link', value()]) };
  };
  const informational = isOld || random.chance(0.75) ? [] : some(2, hints);
  if (awaitsContinue && timing !== 'refuses')
    informational.push({ ...BARE, startLine: 'HTTP/1.1 100 Go on', headers: [] });

  const script = { request, awaitsContinue, informational, timing } as const;
  if (timing === 'refuses')
    return { ...script, response: message('HTTP/1.1 413 No', 'length', [['Connection', 'close']], true) };
  const status = random.pick(STATUSES);
  const startLine = `HTTP/1.1 ${status} ${random.pick(['OK', '', 'Not so\tgood', utf8('Très bien')])}`;
  if (method === 'HEAD' || status === 204 || status === 304) {
    const length: Header[] = status !== 204 && random.chance(0.5) ? [['Content-Length', '1234']] : [];
    return { ...script, response: message(startLine, 'none', length) };
  }
  if (timing === 'early') return { ...script, response: message(startLine, 'length', []) };
  const delimiter = random.pick(['length', isOld ? 'length' : 'chunked', 'close'] as const);
  const response = message(startLine, delimiter, delimiter === 'close' ? [['Connection', 'close']] : []);
  return { ...script, request: mayBreak(request), response: mayBreak(response) };
}
