import type { Disk } from '@quorate/env';

const MARK_FILE = 'learner';

/**
 * Whether this node must wait for an operator to promote it, as is usual for a learner added through the etcd API.
 * `added` is true on such a node's first start; later starts find the marker file.
 */
export async function waitsForPromotion(disk: Disk, directory: string, added: boolean): Promise<boolean> {
  const path = `${directory}/${MARK_FILE}`;
  if (!added || (await disk.exists(path))) return disk.exists(path);
  const file = await disk.open(path, 'create');
  await file.close();
  await disk.syncDirectory(directory);
  return true;
}
