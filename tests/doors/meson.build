# The trial of all doors.
doors_env = {'PYTHONDONTWRITEBYTECODE': '1'}
test('doors_checker', find_program('test_checker.py'), env: doors_env, suite: 'trial')
