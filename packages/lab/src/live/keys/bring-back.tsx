import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { Ask } from '../ask.tsx';
import { type Entry, readEntry, write } from './entry.ts';
import { useSeen } from './seen.ts';

interface Props {
  /** Its value is written again. */
  readonly version: Entry;
  /** What it replaces; undefined for a key that is to be gone. */
  readonly present: Entry | undefined;
  readonly done: () => void;
}

/** Undoes changes of a key, or its deletion. */
export function BringBack({ version, present, done }: Props): JSX.Element {
  const isAsked = useSignal(false);
  const seen = useSeen(present, isAsked);
  const act = async (): Promise<void> => {
    const outcome = await write(version.key, version.value, seen.current);
    if (!outcome.done && present !== undefined) seen.current = outcome.theirs ?? present;
    if (!outcome.done && present === undefined && (await readEntry(version.key)) !== undefined)
      throw new Error('the key is there. Open it as it is now: its earlier versions can be brought back there');
    if (!outcome.done) throw new Error('somebody has changed it meanwhile. Look again');
    done();
  };
  return (
    <Ask
      isAsked={isAsked}
      title="Bring it back…"
      what={
        seen.current === undefined
          ? 'Creates the key again, with this value and without a lease.'
          : `Writes this value again, in place of that of revision ${seen.current.modRevision}, which stays among the earlier ones.`
      }
      yes="Bring it back"
      act={act}
    />
  );
}
