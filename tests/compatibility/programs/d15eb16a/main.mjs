import { backendsWith } from '../07bd7404/backends.mjs';
import { FEATURES } from '../e23f4470/features.mjs';
import { runPart } from '../support/checks.mjs';
import { OPTIONS } from './application.mjs';
import { debounced, holding, limits, owed, statistics } from './queues.mjs';
import { contexts, fingerprints, temporal } from './values.mjs';
import { runs } from './workflows.mjs';

const ADDED = [temporal, runs, contexts, fingerprints, holding, debounced, limits, owed, statistics];

await runPart(backendsWith([...FEATURES, ...ADDED], OPTIONS));
