/** The rows of the command line, the SQL functions, NestJS, the adapters and the sandbox. */
import { SessionStore as ExpressStore } from '@quorate/adapters/express-session';
import { SessionStore as FastifyStore } from '@quorate/adapters/fastify-session';
import { KeyvStore } from '@quorate/adapters/keyv';
import { socketIoAdapter } from '@quorate/adapters/socket.io';
import { QuorateModule } from '@quorate/engines/nestjs';
import { type Sandbox, sandbox } from '@quorate/engines/testing';
import { type Cell, each, LOCAL, type Row, type Rows, testedIn } from './cells.fixture.ts';
import { CONVERTS, taking } from './coordinator-rows.fixture.ts';

const ON_SQLITE = 'tests/backends/sqlite/command.test.ts';
const USED_ID = testedIn(ON_SQLITE, 'refuses a used id, and lists and redrives dead letters by key');
const PLAIN_TEXT: Cell = [
  testedIn(ON_SQLITE, 'stores no plain text beside a codec'),
  testedIn('packages/cli/src/commands/support/input.test.ts', 'refused in another encoding'),
];
const OF_METHOD = 'It calls the method of shared.admin with that purpose, whose row tests the rule.';

const LISTS: Row = {
  ...LOCAL,
  arguments: { instead: testedIn('tests/contract/matrix/command-line.integration.test.ts', 'refuses an unknown flag') },
  namespaces: testedIn('tests/backends/postgres/unsafe-clients.test.ts', 'the schema in a URL separates'),
  callbacks: 'It runs no code of the application.',
  memory: 'It keeps the rows that it prints, and then exits.',
};
const CHANGES: Row = { ...LISTS, outcomes: OF_METHOD };
const STORES: Row = { ...CHANGES, identity: OF_METHOD, values: PLAIN_TEXT };

const COMMAND_LINE: Rows = {
  ...Object.fromEntries(
    'problems stats locks cron schedules queues streams workflows outbox sagas idempotency actors services'
      .split(' ')
      .map((name) => [`cli:${name}`, LISTS]),
  ),
  'cli:migrate': { ...LISTS, outcomes: 'It is idempotent, so the caller repeats it whatever has happened.' },
  ...each('cli:cron', 'run pause resume remove', CHANGES),
  ...each('cli:stats', 'errors parts', LISTS),
  'cli:schedules.show': LISTS,
  'cli:schedules.put': { ...CHANGES, values: PLAIN_TEXT },
  ...each('cli:schedules', 'run pause resume delete', CHANGES),
  ...each('cli:queues', 'show workers', LISTS),
  'cli:queues.add': { ...STORES, identity: USED_ID, order: OF_METHOD },
  'cli:queues.redrive': { ...CHANGES, order: USED_ID },
  ...each('cli:queues', 'cancel delete purge', { ...CHANGES, order: OF_METHOD }),
  ...each('cli:queues', 'run update pause resume', CHANGES),
  ...each('cli:streams', 'tail groups blocked', LISTS),
  ...each('cli:streams', 'seek pause resume redrive skip remove-group delete', CHANGES),
  ...each('cli:workflows', 'list show output', LISTS),
  ...each('cli:workflows', 'start signal request', STORES),
  ...each('cli:workflows', 'cancel terminate redrive delete', CHANGES),
  ...each('cli:outbox', 'redrive drop', { ...CHANGES, order: OF_METHOD }),
  'cli:sagas.retry': CHANGES,
  ...each('cli:idempotency', 'clear clear-once', CHANGES),
  ...each('cli:actors', 'list show', LISTS),
  ...each('cli:actors', 'delete drop', CHANGES),
};

const inSql = (title: string) => testedIn('tests/backends/postgres/functions.test.ts', title);
const BAD_INPUT = inSql('bad input is refused in SQL');
const SQL_FUNCTION: Row = {
  ...LOCAL,
  arguments: { instead: BAD_INPUT },
  namespaces: BAD_INPUT,
  values: BAD_INPUT,
  outcomes: "It takes effect with the caller's transaction, and the server reports that outcome.",
  memory: 'It runs in the server.',
};
const OF_RUN: Row = {
  ...SQL_FUNCTION,
  identity: inSql('a used id of a run or signal with other content is a dead letter'),
  order: inSql('signals follow the start in their transaction'),
};
const WITH_TRIGGER = inSql('in the order of their key, through the codec and the schema');

const SQL: Rows = {
  'sql:quorate_add_job': {
    ...SQL_FUNCTION,
    identity: inSql('a used id with another payload is a dead letter of the intake'),
    order: WITH_TRIGGER,
    values: [BAD_INPUT, WITH_TRIGGER],
  },
  'sql:quorate_start_run': OF_RUN,
  'sql:quorate_signal': OF_RUN,
  'sql:quorate_append': {
    ...SQL_FUNCTION,
    identity: inSql('recognise the repeats of each other, and refuse other content'),
    values: [BAD_INPUT, inSql('refuses a stream with a codec')],
  },
};

const inNest = (file: string, title: string) => testedIn(`tests/nestjs/${file}.test.ts`, title);
const DECLARES: Row = {
  ...LOCAL,
  arguments: { instead: 'At startup its options are passed to the method that it stands for, which checks them.' },
  declarations: inNest('handlers', 'a queue cannot have two processors'),
  outcomes: inNest('root-check', 'an application starts if its handlers are turned off'),
};
const registers = (register: (options: never) => { readonly providers?: unknown[] }): Row =>
  taking((options: object, { shared }) =>
    Object(register({ name: 'nest', ...options } as never).providers![0]).useFactory(shared),
  );
const named = (prefix: string, names: string, row: Row): Rows =>
  Object.fromEntries(names.split(' ').map((name) => [prefix + name, row]));

const NESTJS: Rows = {
  ...named('nestjs:', 'Consume ConsumeBatches Cron Interval Processor Trigger WorkflowProcessor', DECLARES),
  ...named('nestjs:', 'getQueueToken getStreamToken getWorkflowToken', CONVERTS),
  ...named('nestjs:', 'InjectCoordinator InjectQueue InjectStream InjectWorkflow', CONVERTS),
  ...named('nestjs:', 'CronRegistry QuorateModule WorkerHost WorkflowHost', {
    ...LOCAL,
    arguments: { instead: 'Nest creates its instances.' },
  }),
  'nestjs:QuorateModule.forRoot': {
    ...LOCAL,
    arguments: { instead: inNest('lifecycle', 'a misspelled option of close is refused at startup') },
    declarations: inNest('handlers', 'a second root, and a static method, are refused'),
  },
  'nestjs:QuorateModule.forRootAsync': taking((options) => QuorateModule.forRootAsync(options)),
  'nestjs:QuorateModule.registerQueue': registers(QuorateModule.registerQueue),
  'nestjs:QuorateModule.registerStream': registers(QuorateModule.registerStream),
  'nestjs:QuorateModule.registerWorkflow': {
    ...DECLARES,
    declarations: inNest('handlers', 'a workflow that could not run as registered is refused'),
  },
};

const STORE = { touch() {} } as never;
const OF_STORE = 'It passes the values to the store or channel that it was given, whose row tests the rule.';
const ADAPTS = { values: OF_STORE, outcomes: OF_STORE, memory: OF_STORE };

const ADAPTERS: Rows = {
  'adapters:ExpressStore': taking((options) => new ExpressStore(STORE, options), ADAPTS),
  'adapters:FastifyStore': taking((options) => new FastifyStore(STORE, options), ADAPTS),
  'adapters:KeyvStore': taking((options) => new KeyvStore(STORE, options), ADAPTS),
  'adapters:socketIoAdapter': taking((options) => socketIoAdapter({} as never, options), ADAPTS),
};

/** @param before The arguments that precede the options. */
const ofSandbox = (method: keyof Sandbox, ...before: unknown[]): Row =>
  taking((options) => {
    const box = sandbox();
    return Reflect.apply(box[method], box, [...before, options]);
  });

const SANDBOX: Rows = {
  'testing:sandbox': taking((options) => sandbox(options), { namespaces: 'Each call returns a backend of its own.' }),
  'testing:Sandbox.instance': ofSandbox('instance'),
  'testing:Sandbox.now': ofSandbox('now'),
  'testing:Sandbox.advance': ofSandbox('advance', 0),
  'testing:Sandbox.result': ofSandbox('result', Promise.resolve()),
  'testing:Sandbox.crash': ofSandbox('crash', {}),
  'testing:Sandbox.close': ofSandbox('close'),
};

export const ENTRY_ROWS: Rows = { ...COMMAND_LINE, ...SQL, ...NESTJS, ...ADAPTERS, ...SANDBOX };
