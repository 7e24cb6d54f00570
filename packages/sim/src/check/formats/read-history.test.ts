import { describe, expect, test } from 'vitest';
import { checkHistory } from '../check-history.ts';
import { registerModel } from '../models/register.ts';
import { readHistory } from './read-history.ts';
import { kvVocabulary, registerVocabulary } from './vocabularies.ts';

const register = (text: string) => readHistory(text, registerVocabulary);
const kv = (text: string) => readHistory(text, kvVocabulary);
const log = (...lines: string[]) => lines.map((line) => `INFO  jepsen.util - ${line}`).join('\n');

describe('a register log', () => {
  test('pairs calls with responses by process and uses line numbers as times', () => {
    const { operations } = register(
      log('0\t:invoke\t:write\t4', '1\t:invoke\t:read\tnil', '0\t:ok\t:write\t4', '1\t:ok\t:read\t4'),
    );
    expect(operations).toEqual([
      { client: 0, input: { kind: 'write', value: 4 }, output: { kind: 'written' }, call: 1, return: 3 },
      { client: 1, input: { kind: 'read' }, output: { kind: 'read', value: 4 }, call: 2, return: 4 },
    ]);
  });
  test.each([
    ['0 :ok :cas [1 2]', { output: { kind: 'cas', swapped: true }, return: 2 }],
    ['0 :info :cas :timed-out', { output: undefined, return: Infinity }],
    ['0 :fail :cas :timed-out', { output: undefined, return: Infinity }],
  ])('a cas that ends with "%s"', (end, expected) => {
    expect(register(log('0 :invoke :cas [1 2]', end)).operations).toMatchObject([expected]);
  });
  test.each(['[1 2]', '[1 2] [:no-client "Connection refused"]', '[1 2] :not-found'])(
    'a failed cas implies nothing about the register: %s',
    (value) => {
      const lines = ['0 :invoke :write 1', '0 :ok :write 1', '1 :invoke :cas [1 2]', `1 :fail :cas ${value}`];
      expect(register(log(...lines)).operations).toMatchObject([{ input: { kind: 'write' } }]);
    },
  );
  test('a read that timed out is an unknown read', () => {
    const { operations } = register(log('0 :invoke :read nil', '0 :fail :read :timed-out', '0 :invoke :read nil'));
    expect(operations.map((operation) => operation.output)).toEqual([undefined, undefined]);
  });
  test('a write that definitely failed is omitted', () => {
    const { operations } = register(
      log('0 :invoke :write 1', '0 :fail :write 1', '0 :invoke :read nil', '0 :ok :read nil'),
    );
    expect(operations).toMatchObject([{ input: { kind: 'read' }, output: { value: undefined } }]);
  });
  test('an operation without a response stays pending', () => {
    expect(register(log('0 :invoke :write 1')).operations).toMatchObject([{ output: undefined, return: Infinity }]);
  });
  test('other loggers and blank lines are skipped, and other processes become annotations', () => {
    const text = `\nINFO  jepsen.core - Worker 0 starting\n${log(':nemesis :info :start "cut"', '0 :invoke :read nil')}\r\n`;
    expect(register(text)).toMatchObject({
      operations: [{ call: 4 }],
      annotations: [{ lane: 'nemesis', text: 'start (info)', from: 3 }],
    });
  });
  test('may also be EDN maps, tagged and with other fields', () => {
    const text =
      '#jepsen.history.Op{:index 0, :time 12.5, :type :invoke, :process 0, :f :cas, :value [nil 1], :ok? true}\n' +
      '{:type :ok :process 0 :f :cas :value [nil 1]}';
    expect(register(text).operations).toMatchObject([{ input: { kind: 'cas', from: undefined, to: 1 }, return: 2 }]);
  });
});

describe('the same operations are read from each form that Jepsen writes:', () => {
  const messages = [
    '0\t:invoke\t:write\t3',
    '0\t:info\t:write\t3\t:timeout',
    '1\t:invoke\t:read\tnil',
    '1\t:ok\t:read\t3',
  ];
  const time = '2024-05-01 15:28:17,423';
  const maps = [
    '{:index 0, :time 1, :type :invoke, :process 0, :f :write, :value 3}',
    '{:index 1, :time 2, :type :info, :process 0, :f :write, :value 3, :error :timeout}',
    '{:index 2, :time 3, :type :invoke, :process 1, :f :read, :value nil}',
    '{:index 3, :time 4, :type :ok, :process 1, :f :read, :value 3}',
  ];
  const forms: Readonly<Record<string, string>> = {
    'history.txt': messages.join('\n'),
    'a log of 2014': messages.map((message) => `${time} INFO  jepsen.util - ${message}`).join('\n'),
    'a log of 2017': messages.map((message) => `INFO [${time}] jepsen worker 2 - jepsen.util ${message}`).join('\n'),
    'jepsen.log': messages.map((message) => `${time}{GMT}\tINFO\t[jepsen worker 2] jepsen.util: ${message}`).join('\n'),
    'jepsen.log since 2026': messages
      .map((each) => `${time}{GMT}\tINFO\t[jepsen worker 2] jepsen.print: ${each}`)
      .join('\n'),
    'the console': messages.map((message) => `INFO\t[jepsen worker 2] jepsen.util: ${message}`).join('\n'),
    'a log in JSON': messages.map((message) => JSON.stringify({ logger_name: 'jepsen.util', message })).join('\n'),
    'history.edn': maps.join('\n'),
    'history.edn with records': maps.map((map) => `#jepsen.history.Op${map}`).join('\n'),
    'a vector': `; with a remark\n[${maps.join('\n ')}]\n`,
    'a vector on one line': `[${maps.join(' ')}]`,
    'a pretty-printed list': `(${maps.join(',\n').replaceAll(', :', ',\n  :')})`,
  };

  test.each(Object.entries(forms))('%s', (_name, text) => {
    const { operations } = register(text);
    expect(operations).toMatchObject([
      { client: 0, input: { kind: 'write', value: 3 }, return: Infinity },
      { client: 1, input: { kind: 'read' }, output: { kind: 'read', value: 3 } },
    ]);
    const [write, read] = operations as unknown as [{ call: number }, { call: number; return: number }];
    expect(write.call < read.call && read.call < read.return).toBe(true);
  });
});

describe('content between the operations of a log is ignored:', () => {
  const line = (logger: string, message: string) => `2024-05-01 15:28:17,423{GMT}\tINFO\t[main] ${logger}: ${message}`;
  test('other messages of the same logger, maps and traces over several lines, and errors as plain text', () => {
    const text = [
      line('jepsen.core', 'Running test:'),
      '{:name "register"',
      ' :concurrency 5}',
      line('jepsen.util', 'Relative time begins now'),
      line('jepsen.util', '0\t:invoke\t:write\t1'),
      line('jepsen.generator.interpreter', 'Process 0 crashed'),
      'java.net.SocketTimeoutException: Read timed out',
      '\tat java.base/java.net.Socket.read(Socket.java:1)',
      line('jepsen.util', '0\t:info\t:write\t1\tindeterminate: {"unclosed [text'),
      'over two lines',
      line('jepsen.util', '5\t:invoke\t:read\tnil'),
      line('jepsen.util', '5\t:ok\t:read\t1'),
    ].join('\n');
    expect(register(text).operations).toMatchObject([
      { call: 5, return: Infinity },
      { call: 11, return: 12 },
    ]);
  });
  test('nemesis operations with sets, objects and unparsable text', () => {
    const text = log(
      ':nemesis :info :start-partition [:isolated {"n1" #{"n2" "n3" "n4"}}]',
      ':nemesis :info [:reset :clock] #object[jepsen.Foo 0x1f "jepsen.Foo@1f"]',
      ':nemesis :info :kill #<Foo Foo@1f>',
      ':nemesis :info nil ##NaN',
      '0 :invoke :read nil',
      '7 :info :read nil',
    );
    const { operations, annotations } = register(text);
    expect(operations).toHaveLength(1);
    expect(annotations.map((one) => one.text)).toEqual([
      'start-partition (info)',
      'reset clock (info)',
      'kill (info)',
      'nil (info)',
      'read (info)',
    ]);
  });
  test('discarded values, comments, characters, and generator instructions', () => {
    const text =
      '{:process 0, :type :sleep, :f nil, :value 1}\n' +
      '{:process 0, :type :invoke, #_ :no #_no :f :write, :value \\a, :tags #{\\newline \\{}} ; a remark\n' +
      '{:process 0, :type :ok, :f :write, :value \\a :at #inst "2024-05-01T15:28:17.423-00:00" :n 1/3}';
    expect(register(text).operations).toMatchObject([{ input: { value: 'a' }, call: 2, return: 3 }]);
  });
});

test('a history in which nothing was applied is valid and empty', () => {
  expect(register(log(':nemesis :info :start nil', '0 :invoke :write 1', '0 :fail :write 1')).operations).toEqual([]);
  expect(register('{:process :nemesis, :type :info, :f :start, :value nil}').operations).toEqual([]);
});

test('distinct values stay distinct: large integers, control characters, symbols', () => {
  const values = [
    '9007199254740993',
    '9007199254740992',
    '"\\b"',
    '"b"',
    '"\\u0008x"',
    '"\\12"',
    '10.0.0.1',
    '10.0.0.2',
    'true',
    ':a',
    '1.5e3',
  ];
  const text = log(...values.flatMap((value) => [`0 :invoke :write ${value}`, `0 :ok :write ${value}`]));
  const read = register(text).operations.map(({ input }) => (input.kind === 'write' ? input.value : undefined));
  expect(read).toEqual([
    '9007199254740993',
    '9007199254740992',
    '\b',
    'b',
    '\bx',
    '\n',
    '10.0.0.1',
    '10.0.0.2',
    'true',
    ':a',
    1500,
  ]);
});

test('with keys, each register is checked separately', () => {
  const text = log(
    ...['0 :invoke :write [7 1]', '0 :ok :write [7 1]', '0 :invoke :read [8 nil]', '0 :ok :read [8 nil]'],
    ...['0 :invoke :cas [7 [1 2]]', '0 :ok :cas [7 [1 2]]', '0 :invoke :read [7 nil]', '0 :ok :read [7 1]'],
  );
  const { operations } = register(text);
  const { parts } = checkHistory(operations, registerModel);
  expect(parts.map(({ name, verdict }) => [name, verdict])).toEqual([
    ['register 7', 'illegal'],
    ['register 8', 'unknown'],
  ]);
  expect(registerModel.describeOperation(operations[2]!.input, operations[2]!.output)).toBe('cas 7: 1 to 2 → yes');
});

describe('a key-value log', () => {
  test('keeps keys and values as they are, escapes included', () => {
    const text =
      '{:process 0, :type :invoke, :f :append, :key "a b", :value "x \\"0\\" \\\\ \\u00e9\\n"}\n' +
      '{:process 0, :type :ok, :f :append, :key "a b", :value "x"}\n' +
      '{:process 1, :type :invoke, :f :get, :key "a b", :value nil}\n' +
      '{:process 1, :type :ok, :f :get, :key "a b", :value ""}';
    expect(kv(text).operations).toEqual([
      {
        client: 0,
        input: { kind: 'append', key: 'a b', value: 'x "0" \\ é\n' },
        output: { kind: 'done' },
        call: 1,
        return: 2,
      },
      { client: 1, input: { kind: 'get', key: 'a b' }, output: { kind: 'value', value: '' }, call: 3, return: 4 },
    ]);
  });
});

describe('an invalid history is rejected with the line and the expected input:', () => {
  test.each<[name: string, text: string, line: number, message: string]>([
    ['nothing', '', 0, 'the file contains no operations'],
    ['another format', `${log('0 :invoke :read nil')}\nhello`, 2, 'expected "{:process …}" or "INFO  jepsen.util -'],
    [
      'a second call',
      log('0 :invoke :read nil', '0 :invoke :read nil'),
      2,
      'process 0 still has a pending call from line 1',
    ],
    ['no call', log('0 :ok :read nil'), 1, 'process 0 has a response without a call'],
    [
      'another answer',
      log('0 :invoke :read nil', '0 :ok :write 1'),
      2,
      ':write does not match the :read invoked on line 1',
    ],
    ['an unknown operation', log('0 :invoke :push 1'), 1, ':push is not a register operation'],
    ['an unknown type', log('0 :begin :read nil'), 1, 'expected one of :invoke, :ok, :fail, :info'],
    ['a cas with one value', log('0 :invoke :cas [1]'), 1, ':cas needs [from to]'],
    ['a read of a map', log('0 :invoke :read nil', '0 :ok :read {:a 1}'), 2, ':read needs a number, a string or nil'],
    ['a cut line', '{:process 0, :type :invoke, :f :re', 1, 'column 35: expected more input, but the line ends'],
    [
      'a truncated line among others',
      '{:process 0, :type :invoke, :f :read}\n  {:process 0, :type :o\n{:process 1, :type :invoke, :f :read}',
      2,
      'column 24: expected more input, but the line ends',
    ],
    ['a vector that is not closed', '[{:process 0, :type :invoke, :f :read}\n', 2, 'expected more'],
    ['a cut string', '{:process 0, :value "abc', 1, 'expected a value'],
    ['a map without a process', '{:type :invoke, :f :read}', 1, 'expected a field :process'],
    ['an odd map', '{:process}', 1, 'a value for every key'],
    ['two maps', '{:process 0, :type :invoke, :f :read} {}', 1, 'expected one map {…} on the line'],
    ['deep brackets', `{:a ${'['.repeat(100)}`, 1, 'at most 32 levels'],
    ['a stray bracket', '{:a ]}', 1, 'a value before "]"'],
  ])('%s', (_name, text, line, message) => {
    expect(() => register(text)).toThrow(expect.objectContaining({ line, message: expect.stringContaining(message) }));
  });
  test('a key-value line without a key', () => {
    expect(() => kv('{:process 0, :type :invoke, :f :get, :value nil}')).toThrow(':get needs a string as :key');
  });
});

describe('operations as JSON objects', () => {
  const objects = [
    { process: 0, type: 'invoke', f: 'write', value: '}"{' },
    { process: 'nemesis', type: 'info', f: 'kill', value: { n1: true } },
    { process: 0, type: 'fail', f: 'write', value: 'timed-out' },
    { process: 1, type: 'invoke', f: 'read', value: null },
    { process: 1, type: 'ok', f: 'read', value: '}"{' },
  ];
  const lines = objects.map((object) => JSON.stringify(object)).join('\n');

  test.each([
    ['one a line', lines],
    ['an array on one line', JSON.stringify(objects)],
    ['an array over many lines', JSON.stringify(objects, undefined, 2)],
  ])('%s', (_, text) => {
    const { operations, annotations } = register(text);
    expect(operations.map(({ input, output }) => [input, output])).toEqual([
      [{ kind: 'write', value: '}"{' }, undefined],
      [{ kind: 'read' }, { kind: 'read', value: '}"{' }],
    ]);
    expect(operations[1]!.call).toBeLessThan(operations[1]!.return);
    expect(annotations).toMatchObject([{ lane: 'nemesis', text: 'kill (info)' }]);
  });

  test('a parse error names its line', () => {
    expect(() => register(lines.slice(0, -1))).toThrow(expect.objectContaining({ line: 5 }));
    expect(() => register(lines.replace('null', 'nil'))).toThrow(expect.objectContaining({ line: 4 }));
    expect(() => register(`${lines}\nend`)).toThrow(expect.objectContaining({ line: 6 }));
  });
});

describe('input that must not be misread', () => {
  const staleRead = (writer: unknown, reader: unknown, first = '1', second = '2') =>
    [
      [writer, 'invoke', 'write', first],
      [writer, 'ok', 'write', first],
      [writer, 'invoke', 'write', second],
      [writer, 'ok', 'write', second],
      [reader, 'invoke', 'read', '0'],
      [reader, 'ok', 'read', first],
    ] as const;
  type Entries = ReturnType<typeof staleRead>;
  const json = (entries: Entries) =>
    entries
      .map(([process, type, f, value]) => `{"process": ${process}, "type": "${type}", "f": "${f}", "value": ${value}}`)
      .join('\n');
  const plain = (entries: Entries) => entries.map(([process, type, f, value]) => `${process} :${type} :${f} ${value}`);

  test.each([
    ['client numbers as strings', json(staleRead('"0"', '"1"'))],
    ['named clients', json(staleRead('"client-0"', 0))],
    ['named clients in history.txt', plain(staleRead('writer', '"the reader"')).join('\n')],
    ['named clients in a log', log(...plain(staleRead(':writer', '"the reader"')))],
    ['colour codes', log(...plain(staleRead(0, 1))).replaceAll('INFO', '\u001b[32mINFO\u001b[0m')],
    ['integers beyond 2^53', json(staleRead(0, 1, '9007199254740992', '9007199254740993'))],
    ['carriage returns as line endings', plain(staleRead(0, 1)).join('\r')],
  ])('finds a stale read with %s', (_, text) => {
    const { operations } = register(text);
    expect([operations.length, checkHistory(operations, registerModel).verdict]).toEqual([3, 'illegal']);
  });

  test('treats the nemesis, and processes that only log info, as fault injectors', () => {
    const { annotations } = register(
      log(':nemesis :invoke :kill nil', ':chaos :info :kill nil', '0 :invoke :read nil'),
    );
    expect(annotations.map(({ lane }) => lane)).toEqual(['nemesis', 'chaos']);
  });

  test('reads nil as a missing key', () => {
    const get = (type: string) => `{:process 0, :type :${type}, :f :get, :key "a", :value nil}`;
    expect(kv(`${get('invoke')}\n${get('ok')}`).operations[0]!.output).toEqual({ kind: 'value', value: '' });
  });

  test('keeps registers with different key fields apart', () => {
    const { operations } = register('{"process": 0, "type": "invoke", "f": "write", "key": "a", "value": 1}');
    expect(operations[0]!.input).toEqual({ kind: 'write', key: 'a', value: 1 });
  });

  test('rejects operations after the closing bracket', () => {
    const vector = '[{:process 0, :type :invoke, :f :read, :value nil}]';
    expect(() => register(`${vector}\n${vector}`)).toThrow(expect.objectContaining({ line: 2 }));
  });
});
