import { ADVANCE_SINCE, type AdvanceResponse } from '../../../commands/advance.ts';
import { encodeCommand } from '../../../commands/encoding.ts';
import { type Command, checkWrite } from '../../../commands/table.ts';
import type { EpochRecord } from '../../../protocol/epoch-records.ts';
import type { WriteRequest } from '../../../protocol/requests.ts';
import type { CallOptions } from '../../../protocol/statuses.ts';
import { PROTOCOL_VERSION } from '../../../wire/index.ts';
import type { CoreMachine } from '../../machine/index.ts';
import { type Access, asCluster } from '../../users/access.ts';
import { DEFAULT_TIMEOUT_MS } from '../leader/leader-calls.ts';
import type { CommonVersion } from '../membership/common-version.ts';
import { requiredVersion } from '../membership/required-version.ts';
import type { LocalWrites } from './local-writes.ts';

interface SubmitterParts {
  readonly machine: CoreMachine;
  readonly writes: LocalWrites;
  readonly commonVersion: CommonVersion;
}

/** Turns this process's requests into log commands: validates them, waits for their version, and names the caller. */
export class CommandSubmitter {
  readonly #parts: SubmitterParts;

  constructor(parts: SubmitterParts) {
    this.#parts = parts;
  }

  /** Without `access`, the request comes from this process and its permissions are not checked. */
  write(request: WriteRequest, access: Access | undefined, options: CallOptions | undefined): Promise<unknown> {
    const { machine, commonVersion } = this.#parts;
    const rejection = checkWrite(request) ?? (request.kind === 'txn' ? machine.checkTxnCost(request) : undefined);
    if (rejection !== undefined) return Promise.reject(rejection);
    const since = commonVersion.has(PROTOCOL_VERSION) ? 1 : requiredVersion(request);
    if (commonVersion.has(since)) return this.#submitAs(request, access, options);
    return commonVersion.raise(since).then(() => this.#submitAs(request, access, options));
  }

  #submitAs(request: Command, access: Access | undefined, options: CallOptions | undefined): Promise<unknown> {
    const encoded = encodeCommand(request);
    if (access === undefined) return this.submit(request.kind, asCluster(this.#parts.machine.users, encoded), options);
    const rejection = access.toAnything();
    if (rejection !== undefined) return Promise.reject(rejection);
    return this.submit(request.kind, access.signed(encoded), options);
  }

  submit(what: string, command: Uint8Array, options: CallOptions | undefined): Promise<unknown> {
    return this.#parts.writes.write(what, command, options, DEFAULT_TIMEOUT_MS);
  }

  async advance(records: readonly EpochRecord[]): Promise<readonly EpochRecord[]> {
    await this.#parts.commonVersion.raise(ADVANCE_SINCE);
    const answer = await this.submit('advance', encodeCommand({ kind: 'advance', records }), undefined);
    return (answer as AdvanceResponse).records;
  }
}
