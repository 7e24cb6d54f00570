/**
 * `node tools/test/skipped-tests.js [--none] REPORT` lists the skipped tests in a Vitest JSON report. It exits with
 * status 1 if a test was skipped that must run in CI. With `--none`, no skip is allowed.
 */
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';

/**
 * Suites that may be skipped: their data is kept outside the repository, they need privileges, or Debian does not
 * package their server (Consul, Traefik, MySQL, Kubernetes, Compose, a recent librdkafka,
 * Prometheus with Consul discovery).
 */
const MAY_BE_SKIPPED =
  /^(?:the histories with known verdicts|network namespaces:|the tests of the npm package etcd3|Consul|Deno|Traefik|Prometheus|MySQL|Kubernetes’ API server|Docker Compose|Kafka with @platformatic\/kafka:|the manual with PostgreSQL and Kafka) /;
/** The name that `installed.fixture.ts` gives a test, in any suite, if Debian lacks its server. */
const NOT_IN_DEBIAN = / is not installed \(conda-forge: [\w-]+\)$/;

const { values, positionals } = parseArgs({ allowPositionals: true, options: { none: { type: 'boolean' } } });
const [file] = positionals;
if (file === undefined) throw new Error('Pass the path of a Vitest JSON report.');
/** @type {{ testResults: { name: string, assertionResults: { fullName: string, status: string }[] }[] }} */
const report = JSON.parse(readFileSync(file, 'utf8'));
const skipped = report.testResults.flatMap(({ assertionResults }) =>
  assertionResults.filter(({ status }) => status !== 'passed' && status !== 'failed'),
);
const forbidden = skipped.filter(
  ({ fullName }) => values.none || !(MAY_BE_SKIPPED.test(fullName) || NOT_IN_DEBIAN.test(fullName)),
);
for (const { fullName } of skipped) process.stdout.write(`skipped: ${fullName}\n`);
process.stdout.write(`${skipped.length} skipped, of which ${forbidden.length} must not be\n`);
process.exitCode = forbidden.length === 0 ? 0 : 1;
