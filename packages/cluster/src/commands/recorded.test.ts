import { expect, test } from 'vitest';
import { decodeCommand, encodeCommand, onBehalfOf } from './encoding.ts';
import { RECORDED_ANSWERS, RECORDED_COMMANDS, RECORDED_HEADER } from './recorded.fixture.ts';
import { decodeResponse, encodeResponse } from './responses.ts';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'hex'));

test.each(RECORDED_COMMANDS)('the command %j matches its recorded encoding', (command, recorded) => {
  expect(hex(encodeCommand(command))).toBe(recorded);
  expect(hex(encodeCommand(decodeCommand(bytes(recorded)).command))).toBe(recorded);
});

test('a session header follows the first byte, whose highest bit flags it', () => {
  for (const [command, recorded] of RECORDED_COMMANDS) {
    const first = (Number.parseInt(recorded.slice(0, 2), 16) | 0x80).toString(16);
    const inSession = `${first}05ac02ab02${recorded.slice(2)}`;
    expect(hex(encodeCommand(command, RECORDED_HEADER))).toBe(inSession);
    expect(decodeCommand(bytes(inSession)).header).toEqual(RECORDED_HEADER);
  }
});

test('the user name is encoded between the header and the command kind', () => {
  const caller = { name: 'ann', generation: 7 };
  for (const [command, recorded] of RECORDED_COMMANDS) {
    const signed = `1003616e6e07${recorded}`;
    expect(hex(onBehalfOf(caller, encodeCommand(command)))).toBe(signed);
    const { header, ...rest } = decodeCommand(bytes(signed));
    expect(header).toBeUndefined();
    expect(rest).toEqual({ caller, command: decodeCommand(bytes(recorded)).command });
    expect(hex(onBehalfOf(caller, encodeCommand(command, RECORDED_HEADER)))).toBe(`9005ac02ab0203616e6e07${recorded}`);
  }
});

test.each(RECORDED_ANSWERS)('the response %j matches its recorded encoding', (answer, recorded) => {
  expect(hex(encodeResponse(answer))).toBe(recorded);
  expect(hex(encodeResponse(decodeResponse(bytes(recorded))))).toBe(recorded);
});
