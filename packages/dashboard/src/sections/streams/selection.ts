/** Finds the stream and the group that the parameters name. */
import type { Stream, StreamGroupStatus, StreamStatus } from '@quorate/engines';
import { notFound, required, type Shared } from '../../section.ts';
import type { Params } from '../../views.ts';

export const TITLE = 'Streams';

export interface SelectedStream {
  readonly stream: Stream;
  readonly status: StreamStatus;
}

export interface SelectedGroup extends SelectedStream {
  readonly group: StreamGroupStatus;
}

export async function streamIn(shared: Shared, params: Params): Promise<SelectedStream> {
  const stream = shared.stream(required(params, 'stream'));
  const status = await stream.status();
  if (status === undefined) throw notFound(`There is no stream ${stream.name}.`);
  return { stream, status };
}

export async function groupIn(shared: Shared, params: Params): Promise<SelectedGroup> {
  const name = required(params, 'group');
  const selected = await streamIn(shared, params);
  const group = selected.status.groups.find((each) => each.name === name);
  if (group === undefined) throw notFound(`${selected.stream.name} has no group ${name}.`);
  return { ...selected, group };
}
