/** A CRDT workload. The functions in this file each build one benchmark row from it. */
import type { Library, Replica } from './replicas.ts';
import type { Row, TimedSide } from './row.ts';

export interface Subject {
  readonly label: string;
  readonly libraries: readonly Library[];
  /** The number of changes per replica. */
  readonly changes: number;
  /** Whether all libraries produce the same value after concurrent changes. False if they break ties differently. */
  readonly sameWhenConcurrent: boolean;
}

function changed({ create }: Library, actor: number, changes: number): { replica: Replica; sent: Uint8Array[] } {
  const replica = create(actor);
  const sent = Array.from({ length: changes }, (_, i) => replica.change(i));
  return { replica, sent };
}

const changedInBulk = ({ create }: Library, actor: number, changes: number): Replica => {
  const replica = create(actor);
  replica.changeAll(changes);
  return replica;
};

/** Frees the replica and returns `value`. */
const finish = (replica: Replica, value: unknown = undefined): unknown => {
  replica.free?.();
  return value;
};

/** Builds a timed row. `of` does the untimed setup for a library and returns the function to time. */
function row(
  { label, libraries, changes }: Subject,
  name: string,
  of: (library: Library) => () => Replica,
  options: { readonly ops?: number; readonly reads?: boolean; readonly same?: boolean } = {},
): Row {
  const sides = libraries.map((library): TimedSide & { make: () => Replica } => {
    const make = of(library);
    const { name, kind } = library;
    return {
      name,
      ...(kind && { kind }),
      make,
      run: () => {
        const replica = make();
        return finish(replica, options.reads ? replica.read() : undefined);
      },
    };
  });
  return {
    measures: 'time',
    label: `${label}: ${name}`,
    ops: options.ops ?? changes,
    sides,
    verify: () => {
      const values = sides.map(({ make }) => JSON.stringify(make().value()));
      const differing = sides.filter((_, at) => options.same !== false && values[at] !== values[0]);
      if (differing.length > 0)
        throw new Error(`${label}: ${name}: the value of ${differing[0]!.name} differs from that of ${sides[0]!.name}`);
    },
  };
}

export const localChanges = (subject: Subject): Row =>
  row(subject, 'local change, encoded', (library) => () => changed(library, 1, subject.changes).replica);

export const remoteChanges = (subject: Subject): Row =>
  row(subject, 'remote change', (library) => {
    const { sent } = changed(library, 1, subject.changes);
    return () => {
      const replica = library.create(2);
      for (const bytes of sent) replica.apply(bytes);
      return replica;
    };
  });

export const merged = (subject: Subject): Row =>
  row(
    subject,
    `merge and read two states of ${subject.changes} changes`,
    (library) => {
      const [here, there] = [1, 2].map((actor) => changedInBulk(library, actor, subject.changes).save());
      return () => {
        const replica = library.create(3);
        replica.apply(here!);
        replica.apply(there!);
        return replica;
      };
    },
    { ops: 1, reads: true, same: subject.sameWhenConcurrent },
  );

export const savedBytes = ({ label, libraries, changes }: Subject): Row => ({
  measures: 'bytes',
  label: `${label}: state size after ${changes} changes`,
  target: 1,
  sides: libraries.map((library) => ({
    ...library,
    bytes: () => changedInBulk(library, 1, changes).save().length,
  })),
});

export const changeBytes = ({ label, libraries, changes }: Subject): Row => ({
  measures: 'bytes',
  label: `${label}: size of the ${changes}th change`,
  target: 1,
  sides: libraries.map((library) => ({ ...library, bytes: () => changed(library, 1, changes).sent.at(-1)!.length })),
});

/**
 * Builds a memory row. WebAssembly libraries are excluded: their memory grows in steps too large to measure one
 * document.
 */
export const memory = ({ label, libraries, changes }: Subject): Row => ({
  measures: 'memory',
  label: `${label}: memory after ${changes} changes`,
  sides: libraries
    .filter(({ kind }) => kind === undefined)
    .map((library) => ({
      ...library,
      hold: () => changedInBulk(library, 1, changes),
    })),
});
