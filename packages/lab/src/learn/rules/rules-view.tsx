import { useSignal, useSignalEffect } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { Ring } from '../../page/ring.tsx';
import { SeekButton } from '../../page/seek-button.tsx';
import { Explanation, QuestionSection } from '../question.tsx';
import { Summary } from '../result.tsx';
import { RulesController } from './controller.ts';
import type { RulesExperiment } from './rules-experiment.ts';

export function RulesView({ experiment }: { readonly experiment: RulesExperiment }): JSX.Element {
  const controller = useMemo(() => new RulesController(), []);
  useEffect(() => controller.open(), [controller]);
  const guess = useSignal<number | undefined>(undefined);
  const correctAnswer = useSignal<number | undefined>(undefined);
  const { player, viewState, rule, runs } = controller;
  const result = controller.result.value;
  useSignalEffect(() => {
    if (rule.value === experiment.options[0]!.name) correctAnswer.value ??= controller.result.value?.answer;
  });
  const why = controller.isOut && experiment.options.find(({ name }) => name === rule.value)?.why;
  return (
    <div class="work">
      <QuestionSection words={experiment} guess={guess} correctAnswer={correctAnswer.value} />
      <section class="bench" aria-label="Try it">
        {guess.value === undefined ? (
          <p class="wait">Choose an answer, then disable the rule.</p>
        ) : (
          <Rules experiment={experiment} controller={controller} />
        )}
        {player.problem.value !== undefined && (
          <p class="problem" role="alert">
            {player.problem.value}
          </p>
        )}
        {rule.value !== undefined && result === undefined && (
          <p class="hint">Run {runs.value}: injecting faults until an invariant is violated.</p>
        )}
        {result !== undefined && (
          <>
            <p class={result.answer === 0 ? 'headline kept' : 'headline'}>{controller.headline}.</p>
            <Summary result={result} />
            {why && <p>{why}</p>}
            <Ring player={player} viewState={viewState} />
            <p class="hint">
              <strong>Your turn:</strong> {controller.isOut ? experiment.hint : 'Disable another rule.'}
            </p>
            {controller.isOut && (
              <p>
                <button type="button" onClick={() => controller.enable()}>
                  Enable the rule and repeat the run
                </button>
              </p>
            )}
            {controller.events.length > 0 && <EventList controller={controller} />}
            <p>
              <a href={controller.address}>Continue this run</a> in the Raft simulation.
            </p>
          </>
        )}
      </section>
      <Explanation words={experiment} guess={guess.value} correctAnswer={correctAnswer.value} />
    </div>
  );
}

/** Offers only the rule from the question at first, and all rules after it has run. */
function Rules({
  experiment,
  controller,
}: {
  readonly experiment: RulesExperiment;
  readonly controller: RulesController;
}): JSX.Element {
  const { rule, isOut } = controller;
  const isNew = rule.value === undefined;
  return (
    <fieldset class="lever rules">
      <legend>{isNew ? 'Now disable the rule:' : 'Disable'}</legend>
      {experiment.options.slice(0, isNew ? 1 : undefined).map(({ name, rule: text }) => (
        <button
          key={name}
          type="button"
          class={isNew ? 'asked' : undefined}
          aria-pressed={isNew ? undefined : isOut && rule.value === name}
          onClick={() => controller.disable(name)}
        >
          {text}
        </button>
      ))}
    </fieldset>
  );
}

/** Lists the events that led to the violation. */
function EventList({ controller }: { readonly controller: RulesController }): JSX.Element {
  return (
    <details>
      <summary>How it happened</summary>
      <ol class="told">
        {controller.events.map(({ atMs, about, text }) => (
          <li key={text} class={about}>
            <SeekButton player={controller.player} atMs={atMs} />
            <span>{text}</span>
          </li>
        ))}
        <li class="verdict">
          <SeekButton player={controller.player} atMs={controller.player.recording.broken!.atMs} />
          <span>{controller.headline}.</span>
        </li>
      </ol>
    </details>
  );
}
