/** The endpoints that register services and checks, and that report on them. */
import type { CheckStatus } from '@quorate/patterns/discovery';
import { ApiError, type Call, EMPTY, type Gateway, json } from '../exchange.ts';
import { checkStatusOf, parseCheck } from '../input/check.ts';
import { badRequest, Fields, parseBody } from '../input/fields.ts';
import { flagOf } from '../input/read-options.ts';
import { parseService } from '../input/service.ts';
import { Registrar } from '../registrar.ts';
import type { Routes } from './route.ts';

type Change = (registrar: Registrar, call: Call, gateway: Gateway) => Promise<void>;

const register: Change = (registrar, { request }) =>
  registrar.register(parseService(request.body), flagOf(request.query, 'replace-existing-checks'));

function maintenanceOf({ request: { query } }: Call, of: 'service' | 'node'): { maintenance: string | undefined } {
  if (!query.has('enable')) throw badRequest('Missing value for enable');
  const standard = `Maintenance mode is enabled for this ${of}, but no reason was provided. This is a default message.`;
  return { maintenance: flagOf(query, 'enable') ? query.get('reason') || standard : undefined };
}

const setMaintenance: Change = (registrar, call) => {
  const change = maintenanceOf(call, 'service');
  return registrar.update(registrar.byId(call.name), () => change);
};

const setNodeMaintenance: Change = (registrar, call) => {
  const change = maintenanceOf(call, 'node');
  return registrar.update(registrar.ownNode, () => change);
};

const addCheck: Change = (registrar, { request }) => {
  const check = parseCheck(parseBody(request.body));
  if (check === undefined || check.name === '') throw badRequest('Missing check name');
  return registrar.addCheck({ ...check, id: check.id || check.name });
};

const removeCheck: Change = (registrar, { name }) =>
  registrar.update(registrar.byCheck(name), ({ checks }) => ({ checks: checks.filter(({ id }) => id !== name) }));

const report =
  (status: CheckStatus): Change =>
  (registrar, { name, request }) =>
    registrar.report(name, status, request.query.get('note') ?? '');

const updateCheck: Change = (registrar, { name, request }) => {
  const fields = new Fields(parseBody(request.body), ['Status', 'Output']);
  return registrar.report(name, checkStatusOf(fields.text('Status')), fields.text('Output'));
};

/** Removes an instance of any node, for example one whose node no longer exists. */
const deregisterFromCatalog: Change = (registrar, { request }, { registry }) => {
  const unsupported = ['Address', 'CheckID', 'Namespace', 'Partition'];
  const fields = new Fields(parseBody(request.body), ['Node', 'ServiceID', 'Datacenter'], unsupported);
  const [node, id] = [fields.text('Node'), fields.text('ServiceID')];
  if (node === '' || id === '') throw badRequest('set Node and ServiceID: Quorate cannot deregister a whole node');
  return registrar.deregister(() => {
    const entry = registry.table.withId(id).find(({ instance }) => instance.node === node);
    if (entry === undefined)
      throw new ApiError(404, `Unknown service ID ${JSON.stringify(id)} on ${JSON.stringify(node)}`);
    return entry;
  });
};

export function registrationRoutes(gateway: Gateway): Routes {
  const put = (change: Change, response = EMPTY): Routes[string] => ({
    PUT: (call) => change(new Registrar(gateway, call), call, gateway).then(() => response),
  });
  return {
    'agent/service/register': put(register),
    'agent/service/deregister/': put((registrar, { name }) => registrar.deregister(registrar.byId(name))),
    'agent/service/maintenance/': put(setMaintenance),
    'agent/maintenance': put(setNodeMaintenance),
    'agent/check/register': put(addCheck),
    'agent/check/deregister/': put(removeCheck),
    'agent/check/pass/': put(report('passing')),
    'agent/check/warn/': put(report('warning')),
    'agent/check/fail/': put(report('critical')),
    'agent/check/update/': put(updateCheck),
    'catalog/deregister': put(deregisterFromCatalog, json(true)),
  };
}
