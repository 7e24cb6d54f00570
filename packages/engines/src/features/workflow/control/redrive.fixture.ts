import type { WorkflowAttempt, WorkflowScope } from '../definition/scope.ts';
import { permanent } from '../workflow.fixture.ts';

/** Logs each execution as its name and the number of its key, and fails those that are `broken`. */
export class Services {
  readonly log: string[] = [];
  readonly broken: Set<string>;
  readonly #keys = new Map<string, string[]>();

  constructor(...broken: string[]) {
    this.broken = new Set(broken);
  }

  step(wf: WorkflowScope, name: string, { undo = false, cleanup = false, as = name } = {}): Promise<string> {
    const work = ({ key }: WorkflowAttempt): string => {
      this.log.push(this.#label(as, key));
      if (this.broken.has(as)) throw permanent(`${as} is down`);
      return this.log.at(-1)!;
    };
    const compensate = ({ undoes }: { undoes: string }): void => void this.log.push(`undo ${this.#label(as, undoes)}`);
    return wf.step(name, work, { cleanup, compensate: undo ? compensate : undefined });
  }

  /** Repairs everything, and returns the log so far. */
  repair(): string[] {
    this.broken.clear();
    return this.log.splice(0);
  }

  #label(name: string, key: string): string {
    const keys = [...new Set([...(this.#keys.get(name) ?? []), key])];
    this.#keys.set(name, keys);
    return `${name} ${keys.indexOf(key) + 1}`;
  }
}
