import { encodeBatch, encodeCommand } from '@quorate/cluster/core/codec';
import { CoreMachine } from '@quorate/cluster/core/machine';
import { MemorySource } from '../bolt/bolt.fixture.ts';
import { databaseFile } from './database-file.ts';
import { DatabaseReader } from './database-reader.ts';
import { hashAsEtcd } from './hash.ts';

const text = (value: string): Buffer => Buffer.from(value);

/** The core's state machine, without Raft or a disk. */
export class Machine {
  readonly machine = new CoreMachine();
  #index = 0;

  do(request: Parameters<typeof encodeCommand>[0]): void {
    this.#index += 1;
    this.machine.apply(this.#index, encodeBatch([encodeCommand(request)]), undefined);
  }

  put(key: string, value: string, lease = 0): void {
    this.do({ kind: 'put', key: text(key), value: text(value), lease });
  }

  delete(key: string, end?: string): void {
    this.do({
      kind: 'delete-range',
      key: text(key),
      rangeEnd: end === undefined ? undefined : text(end),
      prevKv: false,
    });
  }

  /** Adds a user together with a new role. */
  addUser(user: string, hash: string, role: string): void {
    const change = { kind: 'users', user, role, secret: hash } as const;
    const permission = { access: 'read', key: text('a'), rangeEnd: text('b') } as const;
    for (const action of ['add-user', 'add-role', 'permit', 'grant-role'] as const) {
      this.machine.users.change({ ...change, action, permission });
    }
  }

  compact(revision: number): void {
    this.do({ kind: 'compact', revision });
  }

  /** Returns etcd's hash at `revision`, by default the current one. */
  hash(revision = 0): number {
    using view = this.machine.freeze();
    const steps = hashAsEtcd(view, revision);
    for (;;) {
      const { value, done } = steps.next();
      if (done === true) return value;
    }
  }

  /** Returns the state as an etcd database file, without the trailing checksum. */
  file(): Buffer {
    using view = this.machine.freeze();
    const parts = Array.from(databaseFile(view, []), ({ bytes }) => Buffer.from(bytes));
    return Buffer.concat(parts.slice(0, -1));
  }

  static async from(file: Buffer): Promise<Machine> {
    const machine = new Machine();
    await machine.machine.restore(new DatabaseReader(new MemorySource(file)).snapshot());
    return machine;
  }
}
