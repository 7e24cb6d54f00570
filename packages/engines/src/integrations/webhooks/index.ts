export { type WebhookReceiver, webhookTarget } from './webhook-target.ts';
