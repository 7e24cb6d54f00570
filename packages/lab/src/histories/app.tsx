import type { JSX } from 'preact';
import { HistoryPicture } from '../parts/history-picture.tsx';
import { PagesMenu } from '../parts/pages-menu.tsx';
import { EXAMPLE } from './example.ts';
import type { Judged } from './judge.ts';
import type { Judge, Judging } from './judging.ts';

export function App({ judge }: { readonly judge: Judge }): JSX.Element {
  return (
    <>
      <header>
        <h1>Quorate lab</h1>
        <PagesMenu open="histories" />
      </header>
      <main>
        <section class="choose" aria-label="Choose a history">
          <p>
            A history is what the clients of a system have asked, and what they were answered. Can all these answers be
            explained by one machine that does one thing after the other? If not, the system has lost something, or told
            somebody of the past.
          </p>
          <p>
            Drop a file here: <code>history.edn</code>, <code>history.json</code>, <code>history.txt</code> or{' '}
            <code>jepsen.log</code>, of a register or of keys and their values. It does not leave your machine.
          </p>
          <p class="ways">
            <label class="button">
              Choose a file
              <input
                type="file"
                class="unseen"
                onChange={(event) => {
                  judge.openFirst(event.currentTarget.files);
                  // The same file again is a choice, too.
                  event.currentTarget.value = '';
                }}
              />
            </label>
            <button type="button" onClick={() => judge.open('example.edn', new Blob([EXAMPLE]))}>
              Show an example
            </button>
          </p>
        </section>
        <Result state={judge.state.value} stop={() => judge.stop()} />
      </main>
    </>
  );
}

function Result({ state, stop }: { readonly state: Judging; stop(): void }): JSX.Element | null {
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
              {state.judged.operations} operations on {state.judged.of}, judged in {Math.ceil(state.tookMs)} ms.
            </span>
          </p>
          <HistoryPicture html={state.judged.html} />
        </section>
      );
  }
}

const VERDICTS: Readonly<Record<Judged['verdict'], string>> = {
  linearizable: 'Yes: it is linearizable.',
  illegal: 'No: it is not linearizable.',
  unknown: 'Unknown.',
};

function because({ verdict, refused }: Judged): string {
  if (verdict === 'unknown') return 'The search has used up its memory.';
  if (refused === undefined) return 'The line shows an order that explains all answers.';
  return `No order explains ${refused}: it is marked below.`;
}

function progressOf({ bytes, progress }: Extract<Judging, { kind: 'busy' }>): string {
  if (progress === undefined) return `Reading ${(bytes / 1e6).toFixed(1)} MB …`;
  const { operations, parts, decided, steps } = progress;
  const judged = parts === 1 ? '' : ` ${decided} of ${parts} keys are judged.`;
  return `Looking for an order of ${operations} operations: ${steps.toLocaleString('en')} steps so far.${judged}`;
}
