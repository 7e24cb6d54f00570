import type { JSX } from 'preact';
import { PAGES, type SitePage } from '../pages.ts';
import { lastRun } from './last-run.ts';

/** The site's navigation, which keeps the lab's teaching pages apart from the operator's dashboard. */
export function PagesMenu({ open }: { readonly open: string }): JSX.Element {
  return (
    <>
      <Section label="Learn" section="learn" open={open} />
      <Section label="Operate" section="operate" open={open} />
    </>
  );
}

interface SectionProps {
  readonly label: string;
  readonly section: SitePage['section'];
  readonly open: string;
}

function Section({ label, section, open }: SectionProps): JSX.Element {
  return (
    <nav class="site" aria-label={label}>
      <span>{label}</span>
      {PAGES.filter((page) => page.section === section).map(({ name, title }) => (
        <a
          key={name}
          // The simulation's link returns to the last run, except on that page itself, where it starts a new one.
          href={name !== 'index' ? `${name}.html` : open === name ? './' : `./${lastRun()}`}
          aria-current={name === open ? 'page' : undefined}
        >
          {title}
        </a>
      ))}
    </nav>
  );
}
