import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { ConfirmButton } from '../confirm-button.tsx';
import { type Entry, write } from './entry.ts';
import { useSeen } from './seen.ts';

interface Props {
  /** The version whose value is written again. */
  readonly version: Entry;
  /** The version to replace, or undefined if the key is expected not to exist. */
  readonly present: Entry | undefined;
  readonly done: () => void;
}

/** Restores an earlier value of a key, or a deleted key. */
export function RestoreButton({ version, present, done }: Props): JSX.Element {
  const isConfirming = useSignal(false);
  const seen = useSeen(present, isConfirming);
  const act = async (): Promise<void> => {
    const outcome = await write(version.key, version.value, seen.current);
    if (outcome.done) return done();
    seen.current = outcome.theirs;
    throw new Error('another client changed the key in the meantime. Review it and try again');
  };
  return (
    <ConfirmButton
      isConfirming={isConfirming}
      title="Restore…"
      what={
        seen.current === undefined
          ? 'Recreates the key with this value and without a lease.'
          : `Replaces the value of revision ${seen.current.modRevision} with this one. The replaced value stays in the history.`
      }
      yes="Restore value"
      act={act}
    />
  );
}
