import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import type { DeletedKeys as Found } from '../../../cluster/api/deleted-keys.ts';
import { post } from '../calls/calls.ts';
import { fromBase64, type Key, readable, toBase64Url } from '../calls/key.ts';
import { Alert } from '../form.tsx';
import { List } from '../list.tsx';
import { formatRoute, routeToKey } from '../route.ts';

interface Props {
  /** A prefix, or with `isExact` one key. */
  readonly under: Key;
  readonly isExact?: boolean;
}

/** Links to the last versions of deleted keys. It searches only on request, because the node replays its history. */
export function DeletedKeys({ under, isExact = false }: Props): JSX.Element {
  const found = useSignal<Found | undefined>(undefined);
  const problem = useSignal<string | undefined>(undefined);
  const isSearching = useSignal(false);
  const search = async (): Promise<void> => {
    isSearching.value = true;
    try {
      found.value = await post<Found>('deleted', { under: toBase64Url(under), isExact });
      problem.value = undefined;
    } catch (error) {
      problem.value = (error as Error).message;
    }
    isSearching.value = false;
  };
  const { deletions = [] } = found.value ?? {};
  return (
    <section class="history" aria-label={isExact ? 'Deletion' : 'Deleted keys'}>
      <button type="button" disabled={isSearching.value} onClick={() => void search()}>
        {isExact ? 'Find its last version' : 'Find deleted keys'}
      </button>
      {deletions.length > 0 && (
        <List class="key-list" columns={['Last version of', 'Deleted at revision']}>
          {deletions.map(({ key, revision }) => (
            <tr key={key}>
              <th scope="row" class="name">
                <a href={formatRoute({ ...routeToKey(fromBase64(key)), revision: revision - 1 })}>
                  {readable(fromBase64(key))}
                </a>
              </th>
              <td>{revision}</td>
            </tr>
          ))}
        </List>
      )}
      {found.value !== undefined && <p class="hint">{describe(found.value)}</p>}
      <Alert text={problem.value} />
    </section>
  );
}

function describe({ deletions, hasMore, fromRevision, toRevision }: Found): string {
  return [
    deletions.length === 0 && 'No deletion was found.',
    hasMore && `These are the latest ${deletions.length}. Enter a longer prefix to find others.`,
    fromRevision > 1 && `The history before revision ${fromRevision} has been compacted.`,
    toRevision !== undefined && `The search ran out of time at revision ${toRevision}.`,
  ]
    .filter(Boolean)
    .join(' ');
}
