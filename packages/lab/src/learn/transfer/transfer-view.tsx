import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { Chart } from '../chart.tsx';
import { ControlInput } from '../control-input.tsx';
import { Explanation, QuestionSection } from '../question.tsx';
import { Figures, Summary } from '../result.tsx';
import type { Fault, FromTransferWorker, TransferExperiment, TransferResult } from './transfer-experiment.ts';

/** Runs the transfer in a new worker. Returns a function that cancels the run. */
function simulate(fault: Fault, done: (message: FromTransferWorker) => void): () => void {
  const worker = new Worker('transfer-worker.js', { type: 'module' });
  worker.addEventListener('message', ({ data }: MessageEvent<FromTransferWorker>) => done(data));
  worker.addEventListener('error', ({ message }) => done({ problem: message ?? 'its script could not be loaded' }));
  worker.postMessage(fault);
  return () => worker.terminate();
}

/** The two-phase commit experiment. It is simulated again whenever a control changes. */
export function TransferView({ experiment }: { readonly experiment: TransferExperiment }): JSX.Element {
  const { controls } = experiment;
  const starts = useMemo(() => controls.map(({ start }) => start), [controls]);
  const values = useSignal<readonly number[]>(starts);
  const guess = useSignal<number | undefined>(undefined);
  const correctAnswer = useSignal<number | undefined>(undefined);
  const result = useSignal<TransferResult | undefined>(undefined);
  const problem = useSignal<string | undefined>(undefined);
  const isOpen = guess.value !== undefined;
  useEffect(() => {
    if (!isOpen) return undefined;
    return simulate(experiment.faultOf(...values.value), (message) => {
      if ('problem' in message) problem.value = `The simulation failed: ${message.problem}`;
      else result.value = experiment.read(message.record);
      // The controls stay disabled until the run that the question is about has finished.
      correctAnswer.value ??= result.value?.answer;
    });
  }, [isOpen, values.value]);
  const change = (place: number, value: number): void => {
    result.value = undefined;
    problem.value = undefined;
    values.value = values.value.with(place, value);
  };
  return (
    <div class="work">
      <QuestionSection words={experiment} guess={guess} correctAnswer={correctAnswer.value} />
      <section class="bench" aria-label="Try it">
        {!isOpen && <p class="wait">Choose an answer to run the experiment.</p>}
        {isOpen && (
          <>
            <fieldset disabled={correctAnswer.value === undefined}>
              {controls.map((control, place) => (
                <ControlInput
                  key={control.label}
                  control={control}
                  value={values.value[place]!}
                  set={(value) => change(place, value)}
                />
              ))}
            </fieldset>
            <p class="hint">
              <strong>Your turn:</strong> {experiment.hint}
            </p>
            {problem.value === undefined ? (
              <Summary result={result.value} meanwhile="Simulating five nodes…" />
            ) : (
              <p class="problem" role="alert">
                {problem.value}
              </p>
            )}
            {result.value !== undefined && <Details result={result.value} />}
          </>
        )}
      </section>
      <Explanation words={experiment} guess={guess.value} correctAnswer={correctAnswer.value} />
    </div>
  );
}

function Details({ result: { figures, picture, log } }: { readonly result: TransferResult }): JSX.Element {
  return (
    <>
      <Figures figures={figures} />
      <Chart picture={picture} />
      <ol class="protocol-log" aria-label="What happened">
        {log.map(({ atMs, text, look }, i) => (
          <li key={i} class={look}>
            <span>{atMs.toLocaleString('en')} ms</span>
            <span>{text}</span>
          </li>
        ))}
      </ol>
    </>
  );
}
