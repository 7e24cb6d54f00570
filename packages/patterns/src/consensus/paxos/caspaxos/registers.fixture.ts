/** Registers with their servers in one process, for tests. */

import { FakeTime } from '../../../resilience/world.fixture.ts';
import { seeded } from '../../../testing/random.fixture.ts';
import { NodeId } from '../ballot.ts';
import { majorityConfiguration } from './configuration.ts';
import { newRegisterProposer } from './proposer/register-proposer.ts';
import type { RegisterWrite } from './register-acceptor.ts';
import { RegisterAdministrator } from './register-administrator.ts';
import { RegisterServer } from './register-server.ts';
import type { RegisterProposerRecord } from './register-types.ts';
import { Registers, type RegistersOptions } from './registers.ts';
import { registerAcceptorIds } from './simulation/world.fixture.ts';

export const ids = registerAcceptorIds(4);
export const members = ids.slice(0, 3);
const administrator = NodeId.of(50);

/** Two proposers, three servers and a spare, with disks and a network that the test can stall. */
export class Cluster {
  readonly time = new FakeTime();
  readonly servers: readonly RegisterServer<number>[];
  readonly proposers: readonly Registers<number>[];
  readonly down = new Set<NodeId>();
  readonly saved: RegisterProposerRecord[] = [];
  readonly written: (readonly RegisterWrite<number>[])[] = [];
  sent = 0;
  save: () => Promise<void> = async () => {};
  write: () => Promise<void> = async () => {};

  constructor(options: Partial<RegistersOptions<number>> = {}) {
    this.servers = ids.map(
      (id) =>
        new RegisterServer<number>({
          write: async (batch) => {
            await this.write();
            this.written.push(batch);
          },
          send: (to, message) =>
            this.#later(() => {
              if (to === administrator) this.administrator.receive(id, message as never);
              else this.proposers[to - 1]!.receive(id, message as never);
            }),
          failed: () => {},
        }),
    );
    this.proposers = [1, 2].map((id) => {
      const self = NodeId.of(id);
      return new Registers<number>({
        self,
        random: seeded(id),
        time: this.time,
        record: newRegisterProposer(majorityConfiguration(1, members)),
        save: async (record) => {
          await this.save();
          this.saved.push(record);
        },
        send: (to, message) => {
          this.sent += 1;
          if (to === administrator) this.#later(() => this.administrator.receive(self, message as never));
          else if (!this.down.has(to))
            this.#later(() => this.servers[ids.indexOf(to)]!.receive(self, message as never));
        },
        ...options,
      });
    });
  }

  readonly administrator: RegisterAdministrator = new RegisterAdministrator({
    proposers: [1, 2].map(NodeId.of),
    time: this.time,
    send: (to, message) => {
      if (this.down.has(to)) return;
      this.#later(() => {
        const server = this.servers[ids.indexOf(to)];
        if (server === undefined) this.proposers[to - 1]!.receive(administrator, message as never);
        else server.receive(administrator, message as never);
      });
    },
  });

  /** Advances time until the promise settles. */
  async ends<Value>(promise: Promise<Value>): Promise<Value> {
    let isOver = false;
    const over = (): void => {
      isOver = true;
    };
    promise.then(over, over);
    for (let ms = 0; !isOver && ms < 20_000; ms += 10) await this.time.advance(10);
    return promise;
  }

  #later(run: () => void): void {
    void Promise.resolve().then(run);
  }
}
