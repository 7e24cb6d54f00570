import { type CrashVariant, type PendingOperation, replayTorn } from './crash.ts';
import { DirectoryImage, type Node, replayNames } from './directory-image.ts';
import type { FileImage } from './file-image.ts';

/** Builds the directory tree that exists after a crash. */
export class Survivors {
  readonly #names = new Map<DirectoryImage, Map<string, Node>>();
  readonly #survivors = new Map<Node, Node>();
  readonly #outcomes: { operation: PendingOperation; outcome: CrashVariant['outcomes'][number] }[];

  constructor(pending: readonly PendingOperation[], variant: CrashVariant) {
    this.#outcomes = pending.map((operation, i) => ({ operation, outcome: variant.outcomes[i]! }));
    for (const { operation, outcome } of this.#outcomes) {
      if (operation.kind === 'names' && outcome === 'kept') replayNames(operation.change, (dir) => this.#namesOf(dir));
    }
  }

  directory(before: DirectoryImage): DirectoryImage {
    const after = new DirectoryImage(before.id);
    this.#survivors.set(before, after);
    for (const [name, node] of this.#namesOf(before)) {
      const survivor =
        this.#survivors.get(node) ?? (node.kind === 'directory' ? this.directory(node) : this.#file(node));
      after.live.set(name, survivor);
      after.durable.set(name, survivor);
    }
    return after;
  }

  #file(before: FileImage): FileImage {
    const after = before.afterCrash((onto) => {
      for (const { operation, outcome } of this.#outcomes) {
        if (operation.kind === 'names' || operation.file !== before || outcome === 'lost') continue;
        if (operation.kind === 'truncate') onto.resize(operation.change.sizeBytes);
        else if (outcome === 'kept') onto.set(before.bytesOf(operation.change), operation.change.position);
        else replayTorn(onto, operation.change, before.bytesOf(operation.change), outcome);
      }
    });
    this.#survivors.set(before, after);
    return after;
  }

  #namesOf(directory: DirectoryImage): Map<string, Node> {
    return this.#names.getOrInsertComputed(directory, () => new Map(directory.durable));
  }
}
