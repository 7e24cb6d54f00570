import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { type ClusterStatus, type Member, nameOf } from '../../../cluster/status.ts';
import { post } from '../calls/calls.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { Field } from '../form.tsx';
import { addition, leadershipTransfer, removal, startCommand, unstarted } from './changes.ts';

interface Props {
  readonly member: Member;
  readonly status: ClusterStatus;
}

const change = (body: object) => async (): Promise<void> => {
  await post('members', body);
};

export function MemberActions({ member, status }: Props): JSX.Element {
  const [isLeading, isRemoving, isVoting] = [useSignal(false), useSignal(false), useSignal(false)];
  const { id } = member;
  const isOpen = isLeading.value || isRemoving.value || isVoting.value;
  return (
    <div class="actions">
      {id !== status.leaderId && !member.isLearner && !(isOpen && !isLeading.value) && (
        <ConfirmButton
          isConfirming={isLeading}
          title="Make leader…"
          yes="Transfer leadership"
          {...leadershipTransfer(member, status)}
          act={change({ change: 'lead', id })}
        />
      )}
      {member.isLearner && !(isOpen && !isVoting.value) && (
        <ConfirmButton
          isConfirming={isVoting}
          title="Promote…"
          what={`Makes ${nameOf(member)} a voting member, which counts towards the quorum. A learner is promoted automatically once it has caught up, unless it was started as a permanent learner.`}
          yes="Promote learner"
          act={change({ change: 'promote', id })}
        />
      )}
      {!(isOpen && !isRemoving.value) && (
        <ConfirmButton
          isConfirming={isRemoving}
          title="Remove…"
          yes="Remove member"
          {...removal(member, status)}
          act={change({ change: 'remove', id })}
        />
      )}
    </div>
  );
}

/** Adds a learner to the cluster, and shows the command that starts it. */
export function AddMember({ status }: { readonly status: ClusterStatus }): JSX.Element {
  const isConfirming = useSignal(false);
  const name = useSignal('');
  const address = useSignal('');
  const given = { name: name.value.trim(), address: address.value.trim() };
  return (
    <section class="card" aria-label="Add a member">
      <h2>Add a member</h2>
      <div class="search">
        <Field label="Name" text={name} />
        <Field label="Peer address" text={address} placeholder="10.0.0.4:7410" />
      </div>
      <ConfirmButton
        isConfirming={isConfirming}
        title="Add…"
        yes="Add member"
        {...addition(given.name, given.address, status)}
        act={change({ change: 'add', ...given })}
      />
      {unstarted(status).map((member) => (
        <div key={member.id}>
          <p>To start {nameOf(member)}, run this on its host:</p>
          <pre class="value">{startCommand(member.name || 'NAME', member.peerAddress, status)}</pre>
        </div>
      ))}
    </section>
  );
}
