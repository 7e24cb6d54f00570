/**
 * The payload of a log entry is a batch of length-prefixed commands. Each command is
 *
 *     kind (1 byte, 0x80 set when a session header follows) · [session · sequence · acknowledgedBelow] · body
 *
 * The client encodes it, and the server copies the bytes into the entry unchanged. With authentication enabled, the
 * server adds the caller:
 *
 *     16 (1 byte, 0x80 as above) · [session · sequence · acknowledgedBelow] · name · generation · kind (1 byte) · body
 */
import { ByteReader, ByteWriter, uintSize } from '@quorate/patterns/base';
import { Kind, SESSION_FLAG } from '../protocol/codec/kinds.ts';
import { decoding, unknownKind } from '../protocol/codec/malformed.ts';
import type { Caller } from '../protocol/users.ts';
import { type Command, commandOfCode, commandOfKind } from './table.ts';

export type { LeaseEpochCommand } from './lease-epoch.ts';
export type { SessionCloseCommand, SessionOpenCommand } from './sessions.ts';
export type { Command } from './table.ts';

/** Identifies a command within a session, so that retries are applied only once. */
export interface SessionHeader {
  readonly session: number;
  /** Increases with each command of the session, and is at least 1. A retry reuses it. */
  readonly sequence: number;
  /** The client has received all responses below this sequence number, so they can be discarded. */
  readonly acknowledgedBelow: number;
}

/** The caller of the cluster's own commands while authentication is enabled. No user can have an empty name. */
export const CLUSTER_CALLER: Caller = { name: '', generation: 0 };

export interface DecodedCommand {
  readonly header: SessionHeader | undefined;
  /** Absent if the command names no caller. */
  readonly caller?: Caller;
  readonly command: Command;
}

/** Shared by all commands, because allocating a buffer for each costs more than the encoding. */
const commands: ByteWriter = new ByteWriter();

export function writeCommand(writer: ByteWriter, command: Command, header?: SessionHeader): void {
  const definition = commandOfKind(command.kind);
  if (header === undefined) writer.u8(definition.code);
  else {
    writer.u8(definition.code | SESSION_FLAG);
    writer.uint(header.session);
    writer.uint(header.sequence);
    writer.uint(header.acknowledgedBelow);
  }
  definition.write(writer, command);
}

/** Reads the session header if the first byte has `SESSION_FLAG`. Throws `BytesError`. */
export function readHeader(reader: ByteReader, first: number): SessionHeader | undefined {
  if ((first & SESSION_FLAG) === 0) return undefined;
  return { session: reader.uint(), sequence: reader.uint(), acknowledgedBelow: reader.uint() };
}

/** Returns a copy of the encoded command that names `caller`. */
export function onBehalfOf(caller: Caller, command: Uint8Array): Uint8Array {
  const reader = new ByteReader(command);
  const first = reader.u8();
  readHeader(reader, first);
  const headerEnd = reader.offset;
  commands.reset();
  commands.u8(Kind.onBehalf | (first & SESSION_FLAG));
  commands.raw(command.subarray(1, headerEnd));
  commands.text(caller.name);
  commands.uint(caller.generation);
  commands.u8(first & ~SESSION_FLAG);
  commands.raw(command.subarray(headerEnd));
  return commands.take();
}

/** Reads the caller that follows `Kind.onBehalf` and the session header. Throws `BytesError`. */
export function readCaller(reader: ByteReader): Caller {
  return { name: reader.text(), generation: reader.uint() };
}

/** Reads a command's body, which must extend to the end of the input. Throws `BytesError`. */
export function readBody(reader: ByteReader, kind: number): Command {
  const definition = commandOfCode(kind) ?? unknownKind(reader, kind, 'command');
  const command = definition.read(reader);
  reader.expectEnd();
  return command;
}

/** Encodes a command. The result is a view of a larger shared buffer, so copy it before keeping it for long. */
export function encodeCommand(command: Command, header?: SessionHeader): Uint8Array {
  // Discard what is left of an encoding that threw.
  commands.reset();
  writeCommand(commands, command, header);
  return commands.take();
}

/** Decodes a command, or throws `invalid-request` if the bytes are malformed. Keys and values are views of `bytes`. */
export function decodeCommand(bytes: Uint8Array): DecodedCommand {
  return decoding('command', () => {
    const reader = new ByteReader(bytes);
    const first = reader.u8();
    const header = readHeader(reader, first);
    const kind = first & ~SESSION_FLAG;
    if (kind !== Kind.onBehalf) return { header, command: readBody(reader, kind) };
    const caller = readCaller(reader);
    return { header, caller, command: readBody(reader, reader.u8()) };
  });
}

/** Joins encoded commands into one entry's payload. */
export function encodeBatch(commands: readonly Uint8Array[]): Uint8Array {
  let size = 0;
  for (const command of commands) size += uintSize(command.length) + command.length;
  const writer = new ByteWriter(size);
  for (const command of commands) writer.bytes(command);
  return writer.take();
}
