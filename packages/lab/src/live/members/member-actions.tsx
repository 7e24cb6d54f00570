import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { Ask } from '../ask.tsx';
import { post } from '../calls/calls.ts';
import { type ClusterStatus, type Member, nameOf } from '../cluster/answers.ts';
import { addition, isStillJoining, leading, removal, startCommand } from './changes.ts';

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
        <Ask
          isAsked={isLeading}
          title="Make it lead…"
          yes="Make it lead"
          {...leading(member, status)}
          act={change({ change: 'lead', id })}
        />
      )}
      {member.isLearner && !(isOpen && !isVoting.value) && (
        <Ask
          isAsked={isVoting}
          title="Give it a vote…"
          what={`${nameOf(member)} counts towards the majority from then on. It gets its vote by itself when it has the data, unless it was told to go on learning.`}
          yes="Give it a vote"
          act={change({ change: 'promote', id })}
        />
      )}
      {!(isOpen && !isRemoving.value) && (
        <Ask
          isAsked={isRemoving}
          title="Remove…"
          yes="Remove it for good"
          {...removal(member, status)}
          act={change({ change: 'remove', id })}
        />
      )}
    </div>
  );
}

/** Makes room for a member, and says how to start it. */
export function AddMember({ status }: { readonly status: ClusterStatus }): JSX.Element {
  const isAsked = useSignal(false);
  const name = useSignal('');
  const address = useSignal('');
  const added = useSignal<{ readonly name: string; readonly command: string } | undefined>(undefined);
  const given = { name: name.value.trim(), address: address.value.trim() };
  return (
    <section class="card add-member" aria-label="New member">
      <h2>New member</h2>
      <div class="search">
        <label>
          <span>Name</span>
          <input
            type="text"
            value={name.value}
            autocomplete="off"
            onInput={(event) => {
              name.value = event.currentTarget.value;
            }}
          />
        </label>
        <label>
          <span>Address that the others will find it at</span>
          <input
            type="text"
            value={address.value}
            placeholder="10.0.0.4:7410"
            autocomplete="off"
            onInput={(event) => {
              address.value = event.currentTarget.value;
            }}
          />
        </label>
      </div>
      <Ask
        isAsked={isAsked}
        title="Add…"
        yes="Add it"
        {...addition(given.name, given.address, status)}
        act={async () => {
          const command = startCommand(given.name, given.address, status);
          await post('members', { change: 'add', ...given });
          added.value = { name: given.name, command };
        }}
      />
      {added.value !== undefined && isStillJoining(added.value.name, status) && (
        <>
          <p>Start it on its machine:</p>
          <pre class="value">{added.value.command}</pre>
        </>
      )}
    </section>
  );
}
