# The dissector for Wireshark. The first test also runs damage.py.
test('dissector_cluster', find_program('cluster.sh'), args: meson.project_build_root(),
  depends: [dissector, conclaved, conclave_cli], suite: ['cluster', 'release'], timeout: 300, priority: 6)
test('dissector_frames', find_program('test_frames.py'), args: meson.project_build_root(), depends: [dissector, dissector_proof],
  env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: ['dissector', 'ci'], timeout: 120)
