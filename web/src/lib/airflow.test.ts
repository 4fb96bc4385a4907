import { expect, test } from 'vitest';
import type { Param } from '../api/types';
import { taskTitleOf, taskValuesOf } from './airflow';

const output = (text: string): Param => ({ type: 'STRING', evaluated_result: text });

test("the outputs of a task get Airflow's keys", () => {
  const outputs = {
    xcom_return_value: output('a'),
    'xcom.json.gr-C3-B6-C3-9Fe-20-2D': output('[1]'),
    'xcom.stored': output('{"size": 9}'),
    'template.sql': output('select 1'),
    airflow_state: output('success'),
  };
  expect(taskValuesOf(outputs)).toEqual({
    xcoms: { return_value: output('a'), 'größe -': output('[1]') },
    templates: { sql: output('select 1') },
    stored: { size: 9 },
  });
  expect(taskValuesOf({}).stored).toBeUndefined();
});

test('only a generated step ID is replaced by the name', () => {
  expect(taskTitleOf({ id: 'task_gr_e-03bb91eec816', name: 'größe' })).toBe('größe');
  expect(taskTitleOf({ id: 'task_a', name: 'A' })).toBeUndefined();
});
