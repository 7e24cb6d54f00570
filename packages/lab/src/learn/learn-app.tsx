import type { Signal } from '@preact/signals';
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { PagesMenu } from '../parts/pages-menu.tsx';
import { InstantView } from './instant-view.tsx';
import { Overview } from './overview.tsx';
import { EXPERIMENTS, isExperiment, STEPS, type Step } from './steps.ts';
import { tried } from './tried.ts';

export function LearnApp({ open }: { readonly open: Signal<Step | undefined> }): JSX.Element {
  const step = open.value;
  return (
    <>
      <header>
        <h1>Quorate lab</h1>
        <PagesMenu open="learn" />
      </header>
      {step === undefined ? <Overview /> : <OpenStep key={step.id} step={step} />}
    </>
  );
}

/** Shows one experiment, with links to the previous and the next. */
function OpenStep({ step }: { readonly step: Step }): JSX.Element {
  const loaded = useSignal<(() => JSX.Element) | undefined>(undefined);
  const problem = useSignal<string | undefined>(undefined);
  const title = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    title.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
    contentOf(step).then(
      (content) => {
        loaded.value = content;
      },
      (error) => {
        problem.value = `This experiment could not be loaded: ${error instanceof Error ? error.message : error}`;
      },
    );
  }, [step]);
  const Content = loaded.value;
  return (
    <main class="step">
      <p class="place">
        <a href="#all">All experiments</a>
        <span>{isExperiment(step) ? `${step.id} of ${EXPERIMENTS}` : 'A trade-off'}</span>
      </p>
      <h2 ref={title} tabindex={-1}>
        {step.title}
      </h2>
      {problem.value !== undefined && (
        <p class="problem" role="alert">
          {problem.value}
        </p>
      )}
      {Content !== undefined && <Content />}
      <StepLinks step={step} />
    </main>
  );
}

/** Loads an experiment's code and the component that renders its kind. */
async function contentOf(step: Step): Promise<() => JSX.Element> {
  const { experiment } = await step.load();
  switch (experiment.kind) {
    case 'trial':
      return () => <InstantView experiment={experiment} />;
    case 'cluster': {
      const { ClusterView } = await import('./cluster/cluster-view.tsx');
      return () => <ClusterView experiment={experiment} />;
    }
    case 'data': {
      const { DataView } = await import('./data/data-view.tsx');
      return () => <DataView experiment={experiment} />;
    }
    case 'transfer': {
      const { TransferView } = await import('./transfer/transfer-view.tsx');
      return () => <TransferView experiment={experiment} />;
    }
    case 'rules': {
      const { RulesView } = await import('./rules/rules-view.tsx');
      return () => <RulesView experiment={experiment} />;
    }
  }
}

function StepLinks({ step }: { readonly step: Step }): JSX.Element {
  const at = STEPS.indexOf(step);
  const [before, after] = [STEPS[at - 1], STEPS[at + 1]];
  return (
    <nav class="ways" aria-label="Steps">
      {before === undefined ? <span /> : <a href={`#${before.id}`}>Back</a>}
      {after === undefined ? (
        <a href="#all">All experiments</a>
      ) : (
        // The link is highlighted once the user has seen this experiment's result.
        <a class={tried.value.includes(step.id) ? 'next' : undefined} href={`#${after.id}`}>
          Next: {after.title}
        </a>
      )}
    </nav>
  );
}
