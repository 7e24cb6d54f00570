import { KeyedPut, readPut, writePut } from '../protocol/codec/key-requests.ts';
import { Kind } from '../protocol/codec/kinds.ts';
import type { CoreError } from '../protocol/errors.ts';
import { coreError } from '../protocol/messages.ts';
import type { PutRequest, PutResponse } from '../protocol/requests.ts';
import { checkKeyedPut, checkPut } from '../protocol/validation.ts';
import type { CommandDefinition } from './command.ts';
import type { ReplicatedState } from './replicated-state.ts';

export const put: CommandDefinition<PutRequest, PutResponse> = {
  kind: 'put',
  code: Kind.put,
  fromClients: true,
  whenCorrupt: 'refused',
  write: writePut,
  read: readPut,
  check: checkPut,
  needsSpace: () => true,
  apply: (state, request) => execute(state, KeyedPut.of(request)),
  applyEncoded(state, reader, input) {
    state.put.read(reader, input);
    reader.expectEnd();
    return execute(state, state.put);
  },
};

function execute(state: ReplicatedState, keyed: KeyedPut): PutResponse | CoreError {
  const rejection = checkKeyedPut(keyed, keyed.length);
  if (rejection !== undefined) return rejection;
  if (state.alarms.length > 0) return coreError(state.hasAlarm('corrupt') ? 'corrupt' : 'no-space');
  return state.putKey(keyed);
}
