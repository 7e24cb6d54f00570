import { CRC32C, seal, unseal } from '@quorate/patterns/integrity';

/** Protects membership packets with a checksum, or with a key that all members share. */
export interface PacketSeal {
  /** The bytes that sealing adds to a packet. */
  readonly overheadBytes: number;
  /** Whether only members can seal packets. If so, replayed packets are rejected too, at the cost of a few bytes. */
  readonly isSecret?: boolean;
  seal(packet: Uint8Array): Uint8Array;
  /** Returns `undefined` for a packet that is damaged or was sealed with another key. */
  open(sealed: Uint8Array): Uint8Array | undefined;
  /** Explains the configuration mismatch behind a packet that cannot be opened. Returns `undefined` for noise. */
  objectionTo?(sealed: Uint8Array): string | undefined;
}

/**
 * A checksum that detects accidental corruption only. Anyone who can reach the port can join, so use it on trusted
 * networks.
 */
export const checkedPackets: PacketSeal = {
  overheadBytes: CRC32C.sizeBytes,
  seal: (packet) => seal(CRC32C, packet),
  open: (sealed) => unseal(CRC32C, sealed),
  objectionTo: (sealed) =>
    sealed[0] === 2
      ? 'the sender encrypts its packets, but this process has no key: set the same key here (dataKeyFile, or key)'
      : undefined,
};
