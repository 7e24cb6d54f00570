/** Processes are known by their addresses: who starts at that of one that has crashed is taken for it, and nobody else would get its share. */
import type { DataHost } from '../../data-host.ts';
import { KEEPERS, PLACEMENTS } from '../../records/records.ts';
import { MetadataMap } from '../placement/metadata-map.ts';
import type { Owners } from '../placement/placement.ts';

/** Calls `listener` once, when it is first heard that `self` takes part or keeps something. */
export function onAddressReuse(host: DataHost, self: string, listener: () => void): void {
  const [keepers, placements] = [new MetadataMap(host, KEEPERS), new MetadataMap(host, PLACEMENTS)];
  const isOwn = ({ owners, next }: Owners): boolean => owners.includes(self) || next.includes(self);
  let isTold = false;
  const tell = (): void => {
    isTold = true;
    listener();
  };
  keepers.onChange((name) => {
    if (!isTold && name === self && keepers.all(name).length > 0) tell();
  });
  placements.onChange((place) => {
    if (!isTold && (placements.all(place) as unknown as Owners[]).some(isOwn)) tell();
  });
}
