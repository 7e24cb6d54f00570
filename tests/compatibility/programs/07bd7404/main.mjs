import { runPart } from '../support/checks.mjs';
import { backendsWith } from './backends.mjs';
import { queues } from './queues.mjs';
import { cron, others, outbox, sagas } from './records.mjs';
import { stream } from './stream.mjs';
import { workflows } from './workflows.mjs';

await runPart(backendsWith([workflows, stream, queues, cron, sagas, outbox, others]));
