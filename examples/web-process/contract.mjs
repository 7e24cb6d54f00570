// The module that the web process and the worker share. It has none of the workflow's code.
import { defineWorkflow } from 'quorate/engines';

/** Any Standard Schema works here, such as one of Zod or Valibot. */
const schema = (message, isValid) => ({
  '~standard': { version: 1, validate: (value) => (isValid(value) ? { value } : { issues: [{ message }] }) },
});
const text = schema('expected a string', (value) => typeof value === 'string');
const amount = schema('expected a positive amount', (value) => value > 0);

export const orders = defineWorkflow('orders', {
  schema: text,
  result: text,
  requests: { pay: { value: amount, reply: text } },
});
