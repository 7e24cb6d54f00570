import type { JSX } from 'preact';

/** The current owners of a partition, and its owners after rebalancing. */
export interface PartitionOwners {
  readonly owners: readonly string[];
  readonly next: readonly string[];
}

const ROW = 10;

/** Draws partition ownership, with one row per process and one bar per partition. */
export function Partitions({
  names,
  parts,
  marked,
}: {
  readonly names: readonly string[];
  readonly parts: readonly PartitionOwners[];
  /** The index of a partition to highlight. */
  readonly marked?: number;
}): JSX.Element {
  return (
    <table class="partitions">
      <thead>
        <tr>
          <th scope="col">Process</th>
          <th scope="col">Partitions</th>
          <th scope="col">Count</th>
        </tr>
      </thead>
      <tbody>
        {names.map((name) => {
          const [kept, coming] = [keptBy(name, parts), comingTo(name, parts)];
          return (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td>
                <svg viewBox={`0 0 ${parts.length} ${ROW}`} preserveAspectRatio="none" aria-hidden="true">
                  <path class="kept" d={pathOf(kept)} />
                  <path class="coming" d={pathOf(coming)} />
                  {marked !== undefined && <path class="marked" d={pathOf([marked])} />}
                </svg>
              </td>
              <td>
                {kept.length}
                {coming.length > 0 && ` +${coming.length}`}
              </td>
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}

const placesWhere = (parts: readonly PartitionOwners[], holds: (part: PartitionOwners) => boolean): readonly number[] =>
  parts.flatMap((part, place) => (holds(part) ? [place] : []));

const keptBy = (name: string, parts: readonly PartitionOwners[]): readonly number[] =>
  placesWhere(parts, ({ owners }) => owners.includes(name));

const comingTo = (name: string, parts: readonly PartitionOwners[]): readonly number[] =>
  placesWhere(parts, ({ owners, next }) => next.includes(name) && !owners.includes(name));

const pathOf = (places: readonly number[]): string => places.map((at) => `M${at} 0h1v${ROW}h-1z`).join('');
