import type { JSX } from 'preact';
import { isExperiment, STEPS, type Step } from './steps.ts';
import { tried } from './tried.ts';

const PARTS: readonly { readonly part: Step['part']; readonly title: string; readonly about: string }[] = [
  {
    part: 'experiments',
    title: 'Experiments',
    about: 'From failure detection to the safety rules of Raft. Best taken in order.',
  },
  {
    part: 'fallacies',
    title: 'The eight fallacies of distributed computing',
    about: 'False assumptions that programmers commonly make about networks.',
  },
  {
    part: 'data',
    title: 'Leaderless replication',
    about: 'Processes share data without a leader, and each accepts writes at any time.',
  },
  {
    part: 'isolation',
    title: 'Failure isolation',
    about: 'Cells and shuffle sharding limit how many tenants one failure can harm.',
  },
  {
    part: 'transactions',
    title: 'Distributed transactions',
    about: 'One transaction changes keys on different nodes: all of them, or none.',
  },
  {
    part: 'streams',
    title: 'Event streams',
    about: 'Consumers read a log of events, and remember how far they have come.',
  },
];

export function Overview(): JSX.Element {
  return (
    <main class="overview">
      <h2>How distributed systems fail, and how they survive</h2>
      <p class="lead">
        Make a guess, then change one setting and see what happens. Quorate’s production code runs in your browser and
        is measured as you watch. Each experiment takes a few minutes.
      </p>
      {PARTS.filter(({ part }) => STEPS.some((step) => step.part === part)).map(({ part, title, about }) => (
        <section key={part}>
          <h3>{title}</h3>
          <p class="about">{about}</p>
          <ol>
            {STEPS.filter((step) => step.part === part).map((step) => (
              <li key={step.id} class={isExperiment(step) ? 'experiment' : 'trade-off'}>
                <a href={`#${step.id}`}>
                  <span>{isExperiment(step) ? step.id : '↔'}</span>
                  {step.title}
                  {tried.value.includes(step.id) && <small>✓ tried</small>}
                </a>
              </li>
            ))}
          </ol>
        </section>
      ))}
    </main>
  );
}
