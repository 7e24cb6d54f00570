import { useComputed, useSignal, useSignalEffect } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { Controls } from '../../data/controls.tsx';
import { Picture } from '../../data/picture.tsx';
import { KEY_PARTITION } from '../../data/run/frame.ts';
import { Partitions } from '../../parts/partitions.tsx';
import { NextHint, Options } from '../options.tsx';
import { Explanation, QuestionSection } from '../question.tsx';
import { Figures, Summary } from '../result.tsx';
import { DataController } from './controller.ts';
import type { DataExperiment } from './data-experiment.ts';

/** An experiment on the simulated leaderless store. The run is animated, and measured when it ends. */
export function DataView({ experiment }: { readonly experiment: DataExperiment }): JSX.Element {
  const controller = useMemo(() => new DataController(experiment), [experiment]);
  useEffect(() => controller.open(), [controller]);
  const guess = useSignal<number | undefined>(undefined);
  const correctAnswer = useSignal<number | undefined>(undefined);
  const result = useComputed(() => controller.result);
  useSignalEffect(() => {
    if (controller.option.value === experiment.asked && result.value !== undefined)
      correctAnswer.value ??= result.value.answer;
  });
  const { player, option } = controller;
  const { frame } = player;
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
          <Picture player={player} />
        </div>
        {frame !== undefined && frame.parts.length > 0 && (
          <Partitions names={frame.processes.map(({ name }) => name)} parts={frame.parts} marked={KEY_PARTITION} />
        )}
        {option.value !== undefined && controller.isModified && (
          <p class="hint">
            You changed the run, so it is no longer measured. Choose an option above to restart the experiment.
          </p>
        )}
        {result.value !== undefined && (
          <>
            <Figures figures={result.value.figures} />
            <NextHint experiment={experiment} option={option.value!} isAnswered={correctAnswer.value !== undefined} />
          </>
        )}
        {option.value !== undefined && (
          <>
            <Controls player={player} />
            <p>
              <a href={`data.html${player.hash}`}>Continue this run</a> in the CRDT simulation.
            </p>
          </>
        )}
      </section>
      <Explanation words={experiment} guess={guess.value} correctAnswer={correctAnswer.value} />
    </div>
  );
}
