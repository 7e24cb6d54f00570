/** Checks a versioned stream. */
import { all, otherContent, same, sameAsRecorded } from '../support/checks.mjs';
import { TEXT } from '../support/values.mjs';
import { reasonOf } from './outcomes.mjs';

export async function versioned(shared, facts) {
  const accounts = shared.stream('accounts', { versioned: true });
  sameAsRecorded('versioned events', await all(accounts.read()), facts.versioned);
  const append = (event, expectedVersion) =>
    reasonOf(
      accounts.append([{ key: 'ann', ...event }], { expectedVersion, ...otherContent(facts) }).then(() => 'accepted'),
    );
  same(
    'a stale version, a known id and the current version',
    [
      await append({ body: 'stale' }, 2),
      await append({ id: 'ann-1', body: 'repeated' }, 0),
      await append({ body: 4 }, 3),
    ],
    ['version-conflict', 'accepted', 'accepted'],
  );
  same(
    'the events of a key',
    (await all(accounts.read({ key: 'ann' }))).map(({ version, body }) => [version, body]),
    [1, 2, 3, 4].map((n) => [n, n]),
  );
  const seen = [];
  await accounts
    .consume('view', ({ key, version }) => void seen.push(`${key} ${version}`), { pollMs: 100 })
    .stopWhenCaughtUp();
  same('what a group had left', seen.sort(), ['ann 3', 'ann 4', `${TEXT} 2`]);
}
