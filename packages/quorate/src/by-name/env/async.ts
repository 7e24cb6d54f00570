export * from '@quorate/env/async';
