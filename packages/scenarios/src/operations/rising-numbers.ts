/** Checks that a write gets a higher number than every write that was acknowledged before it began. */
export class RisingNumbers {
  readonly #report: (what: string) => void;
  readonly #highest = { revision: 0n, versionstamp: 0n };

  constructor(report: (what: string) => void) {
    this.#report = report;
  }

  /** Without `mustRise`, the number is only remembered. */
  async revision(write: () => Promise<{ readonly revision: number }>, mustRise = true): Promise<void> {
    const floor = mustRise ? this.#highest.revision : 0n;
    this.#issued('revision', BigInt((await write()).revision), floor);
  }

  async versionstamp(
    write: () => Promise<{ readonly ok: boolean; readonly versionstamp?: string }>,
    mustRise = true,
  ): Promise<void> {
    const floor = mustRise ? this.#highest.versionstamp : 0n;
    this.#issued('versionstamp', BigInt(`0x${(await write()).versionstamp}`), floor);
  }

  #issued(kind: 'revision' | 'versionstamp', number: bigint, floor: bigint): void {
    if (number <= floor) this.#report(`the ${kind} ${number} was issued after ${floor}`);
    if (number > this.#highest[kind]) this.#highest[kind] = number;
  }
}
