import type { JSX } from 'preact';
import { countOf } from '../parts/count-of.ts';
import { HistoryPicture } from '../parts/history-picture.tsx';
import { PagesMenu } from '../parts/pages-menu.tsx';
import type { CheckOutcome } from './check.ts';
import { EXAMPLE } from './example.ts';
import type { CheckState, HistoryChecker } from './history-checker.ts';

export function App({ checker }: { readonly checker: HistoryChecker }): JSX.Element {
  return (
    <>
      <header>
        <h1>Quorate lab</h1>
        <PagesMenu open="histories" />
      </header>
      <main>
        <section class="choose" aria-label="Choose a history">
          <p>
            A history records the requests of a system’s clients and the responses that they got. It is linearizable if
            a single server, handling one request at a time, could have given the same responses. If not, the system has
            lost a write or served a stale read.
          </p>
          <p>
            Drop a file here: <code>history.edn</code>, <code>history.json</code>, <code>history.txt</code> or{' '}
            <code>jepsen.log</code>, from a register or a key-value store. The file is not uploaded.
          </p>
          <p class="ways">
            <label class="button">
              Choose a file
              <input
                type="file"
                class="unseen"
                onChange={(event) => {
                  checker.openFirst(event.currentTarget.files);
                  // Reset the input, so that choosing the same file again fires another change event.
                  event.currentTarget.value = '';
                }}
              />
            </label>
            <button type="button" onClick={() => checker.open('example.edn', new Blob([EXAMPLE]))}>
              Show an example
            </button>
          </p>
        </section>
        <Result state={checker.state.value} stop={() => checker.stop()} />
      </main>
    </>
  );
}

function Result({ state, stop }: { readonly state: CheckState; stop(): void }): JSX.Element | null {
  switch (state.kind) {
    case 'nothing':
      return null;
    case 'busy':
      return (
        <section class="result" aria-label="Verdict">
          <h2>{state.name}</h2>
          <p role="status">{progressOf(state)}</p>
          <button type="button" onClick={stop}>
            Stop
          </button>
        </section>
      );
    case 'problem':
      return (
        <section class="result" aria-label="Verdict">
          <h2>{state.name}</h2>
          <p class="problem" role="alert">
            {state.problem}
          </p>
        </section>
      );
    case 'judged':
      return (
        <section class="result" aria-label="Verdict">
          <h2>{state.name}</h2>
          <p role="status">
            <strong class={state.judged.verdict}>{VERDICTS[state.judged.verdict]}</strong> {because(state.judged)}{' '}
            <span class="hint">
              {countOf(state.judged.operations, 'operation', 'operations')} on {state.judged.of}, checked in{' '}
              {Math.ceil(state.tookMs)} ms.
            </span>
          </p>
          <HistoryPicture html={state.judged.html} />
        </section>
      );
  }
}

const VERDICTS: Readonly<Record<CheckOutcome['verdict'], string>> = {
  linearizable: 'Yes: it is linearizable.',
  illegal: 'No: it is not linearizable.',
  unknown: 'Unknown.',
};

function because({ verdict, refused }: CheckOutcome): string {
  if (verdict === 'unknown') return 'The search ran out of memory.';
  if (refused === undefined) return 'The line shows an order that explains all responses.';
  return `No order explains ${refused}: it is marked below.`;
}

function progressOf({ bytes, progress }: Extract<CheckState, { kind: 'busy' }>): string {
  if (progress === undefined) return `Reading ${(bytes / 1e6).toFixed(1)} MB …`;
  const { operations, parts, decided, steps } = progress;
  const judged = parts === 1 ? '' : ` ${decided} of ${parts} keys are checked.`;
  return `Searching for an order of ${countOf(operations, 'operation', 'operations')}: ${steps.toLocaleString('en')} steps so far.${judged}`;
}
