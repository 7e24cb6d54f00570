import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { type ClusterStatus, nameOf } from '../../../cluster/status.ts';
import { call } from '../calls/calls.ts';
import { ConfirmButton } from '../confirm-button.tsx';

type Raised = ClusterStatus['alarms'][number];

/** Descriptions of the alarms, keyed by the name that `/cluster` reports. */
const KNOWN: Readonly<Record<string, { readonly etcd: string; readonly text: string }>> = {
  'no-space': {
    etcd: 'NOSPACE',
    text: 'has exceeded its storage quota, so only deletions are accepted. Delete keys, compact, or raise the quota. Then disarm the alarm.',
  },
  corrupt: {
    etcd: 'CORRUPT',
    text: 'has data that differs from the other members, so writes are refused. Replace the member, then disarm the alarm.',
  },
};

interface Props {
  readonly status: ClusterStatus;
  readonly mayWrite: boolean;
}

/** Lists the active alarms. An alarm blocks writes until an operator disarms it. */
export function Alarms({ status, mayWrite }: Props): JSX.Element {
  return (
    <>
      {status.alarms.map((raised) => (
        <OneAlarm key={`${raised.alarm} ${raised.memberId}`} raised={raised} status={status} mayWrite={mayWrite} />
      ))}
    </>
  );
}

function OneAlarm({ raised, status, mayWrite }: Props & { readonly raised: Raised }): JSX.Element {
  const isConfirming = useSignal(false);
  const { alarm, memberId } = raised;
  const known = KNOWN[alarm];
  const member = status.members.find(({ id }) => id === memberId);
  const name = member === undefined ? `member ${memberId}` : nameOf(member);
  return (
    <div class="notice bad stacked" role="alert">
      <p>
        <strong>Alarm:</strong> {name} {known?.text ?? `has raised ${alarm}`}
      </p>
      {mayWrite && known !== undefined && (
        <ConfirmButton
          isConfirming={isConfirming}
          title="Disarm…"
          what="The cluster accepts writes again. If the cause remains, the alarm is raised again."
          yes="Disarm alarm"
          act={async () => {
            await call('maintenance/alarm', { action: 'DEACTIVATE', memberID: String(memberId), alarm: known.etcd });
          }}
        />
      )}
    </div>
  );
}
