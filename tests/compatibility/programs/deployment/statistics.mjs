/** Prints the totals of `application.mjs` as the Quorate of a checkout reads them. Arguments: it, and the backend's URL. */
import { createRequire } from 'node:module';

const [checkout, url] = process.argv.slice(2);
const { openBackend } = await import(createRequire(`${checkout}/`).resolve('@quorate/engines'));
await using shared = await openBackend(url, { onWarning() {} });

const subjects = [shared.queue('jobs'), shared.admin.workflow('orders'), shared.stream('events')];
const [jobs, runs, events] = await Promise.all(subjects.map((subject) => subject.stats()));
const totalOf = ({ total: { added, completed } }) => ({ added, completed });
const errors = jobs.errors.reduce((sum, { count }) => sum + count, 0);
console.log(JSON.stringify({ jobs: totalOf(jobs), runs: totalOf(runs), events: totalOf(events), errors }));
