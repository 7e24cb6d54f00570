// A fan-out that continues after a fix. Each section is a child, which gets stuck instead of failing its parent.
// `node main.mjs` prints:
//
//   stuck: books/manual/section 1, books/manual/section 3
//   redriven: 2
//   pages: 100, of which rendered twice: 0
import { defineWorkflow } from 'quorate/engines';
import { sandbox } from 'quorate/testing';

const box = sandbox(); // It skips the delays between attempts. In production, use postgres(pool) or redis(client).
const shared = box.instance({ onWarning() {} });

const rendered = [];
let isFixed = false;
function render(page) {
  if (!isFixed && (page === 30 || page === 70)) throw new Error(`page ${page} has an unknown font`);
  rendered.push(page);
}

const range = (length) => Array.from({ length }, (_, index) => index);
const section = defineWorkflow('sections');

const books = shared.workflow('books', async (wf, sectionCount) => {
  const tags = [`book:${wf.id}`];
  const children = range(sectionCount).map((number) => wf.child(`section ${number}`, section, number * 20, { tags }));
  return (await Promise.all(children)).reduce((sum, pages) => sum + pages);
});

async function renderSection(wf, firstPage) {
  for (const page of range(20)) await wf.step('render', () => render(firstPage + page));
  return 20;
}
const sections = shared.workflow(section, renderSection, { whenFailed: 'stuck' });

books.work();
sections.work({ concurrentMax: 3 });
await books.start('manual', 5);
await box.advance(60_000);

const { runs } = await sections.find({ tag: 'book:manual', state: 'stuck' });
console.log(
  `stuck: ${runs
    .map(({ id }) => id)
    .sort()
    .join(', ')}`,
);

isFixed = true; // stands for a deployment
console.log(`redriven: ${await sections.redriveAll({ tag: 'book:manual' })}`);
console.log(
  `pages: ${await books.result('manual')}, of which rendered twice: ${rendered.length - new Set(rendered).size}`,
);

await box.close();
