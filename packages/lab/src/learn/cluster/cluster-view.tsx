import { useComputed, useSignal, useSignalEffect } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { Controls } from '../../page/controls.tsx';
import { Ring } from '../../page/ring.tsx';
import { type Term, Terms } from '../../parts/terms.tsx';
import { Legend } from '../chart.tsx';
import type { LegendItems } from '../experiment.ts';
import { NextHint, Options } from '../options.tsx';
import { Explanation, QuestionSection } from '../question.tsx';
import { Figures, Summary } from '../result.tsx';
import type { ClusterExperiment } from './cluster-experiment.ts';
import { ClusterController } from './controller.ts';

const TERMS: readonly Term[] = [
  'leader',
  'follower',
  'candidate',
  'heartbeat',
  'election timeout',
  'term',
  'quorum',
  'log entry',
  'committed',
];

/** The legend of the timeline's colours. */
const COLOURS: LegendItems = [
  ['good', 'leader'],
  ['vote', 'candidate'],
  ['plain', 'paused'],
  ['bad', 'down'],
];

/** An experiment on the simulated Raft cluster. The run is animated, and measured when it ends. */
export function ClusterView({ experiment }: { readonly experiment: ClusterExperiment }): JSX.Element {
  const controller = useMemo(() => new ClusterController(experiment), [experiment]);
  useEffect(() => controller.open(), [controller]);
  const guess = useSignal<number | undefined>(undefined);
  const correctAnswer = useSignal<number | undefined>(undefined);
  const result = useComputed(() => controller.result);
  useSignalEffect(() => {
    if (controller.option.value === experiment.asked && result.value !== undefined)
      correctAnswer.value ??= result.value.answer;
  });
  const { player, viewState, option } = controller;
  return (
    <div class="work">
      <QuestionSection words={experiment} guess={guess} correctAnswer={correctAnswer.value} />
      <section class="bench" aria-label="Try it">
        {guess.value === undefined ? (
          <p class="wait">Choose an answer, then run the experiment.</p>
        ) : (
          <Options experiment={experiment} option={option} choose={(place) => controller.choose(place)} />
        )}
        {player.problem.value !== undefined && (
          <p class="problem" role="alert">
            {player.problem.value}
          </p>
        )}
        {option.value !== undefined && <Summary result={result.value} meanwhile={controller.caption} />}
        <div inert={option.value === undefined}>
          <Ring player={player} viewState={viewState} />
        </div>
        {option.value !== undefined && controller.isModified && (
          <p class="hint">
            You changed the run, so it is no longer measured. Choose an option above to restart the experiment.
          </p>
        )}
        {result.value !== undefined && (
          // The figures go below the diagram, so that the diagram does not move when they appear.
          <>
            <Figures figures={result.value.figures} />
            <NextHint experiment={experiment} option={option.value!} isAnswered={correctAnswer.value !== undefined} />
          </>
        )}
        {option.value !== undefined && (
          <>
            <Controls player={player} />
            <Legend of={COLOURS} />
            <p>
              <a href={controller.address}>Continue this run</a> in the Raft simulation.
            </p>
          </>
        )}
        <Terms of={TERMS} />
      </section>
      <Explanation words={experiment} guess={guess.value} correctAnswer={correctAnswer.value} />
    </div>
  );
}
