/** Finds the stream and the group that the parameters name. */
import type { Stream, StreamGroupStatus, StreamStatus } from '@quorate/engines';
import { notFound, required, type Shared } from '../../section.ts';
import type { Link, Params } from '../../views.ts';
import { link } from '../values.ts';

export const TITLE = 'Streams';

export const eventLink = (stream: string, position: number, text = `event ${position} of ${stream}`): Link =>
  link(text, { section: 'streams', stream, event: String(position) });

export const keyLink = (stream: string, key: string): Link =>
  link(`key ${key} of ${stream}`, { section: 'streams', stream, key });

/** The dead letters of a group are a stream too, which is shown with that group. */
export const streamNames = async ({ admin }: Shared): Promise<string[]> =>
  (await admin.streamNames()).filter((name) => !name.includes('/dead/'));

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
